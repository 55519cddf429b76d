# Publishes packages, images, the Helm chart and checksums for a tag such as v0.4.0. CONTRIBUTING.md has the steps around it.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  # It uses no cache, so that only this commit decides what is published.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: rust:1.100-bookworm
      # buildah and debootstrap mount file systems.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - name: The tag names the version of the program
        run: grep -qxF "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - run: rustup target add aarch64-unknown-linux-gnu x86_64-pc-windows-gnu
      - run: deploy/package
      - name: Checksums
        working-directory: target/package
        run: sha256sum gossamer* >SHA256SUMS
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: target/package
          if-no-files-found: error

  start-on-linux:
    needs: build
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, machine: x86_64, debian: amd64 }
          - { runner: ubuntu-24.04-arm, machine: aarch64, debian: arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: packages
      - name: The program of the archive runs the demo
        run: tar -xzf gossamer-*-linux-${{ matrix.machine }}.tar.gz gossamer && ./gossamer demo
      - name: The package installs, and its program runs the demo
        run: sudo apt-get install -y --no-install-recommends ./gossamer_*_${{ matrix.debian }}.deb && /usr/bin/gossamer demo
      - name: The image starts a cluster
        run: |
          docker load --input gossamer-*-image-${{ matrix.machine }}.tar
          docker run --detach --name store --network none gossamer:latest
          is_healthy() { [ "$(docker inspect --format '{{.State.Health.Status}}' store)" = healthy ]; }
          for _ in $(seq 45); do is_healthy || sleep 2; done
          is_healthy

  start-on-windows:
    needs: build
    runs-on: windows-2025
    timeout-minutes: 10
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: packages
      - name: The client starts
        run: |
          Expand-Archive gossamer-*-windows-x86_64.zip -DestinationPath client
          client/gossamer.exe --version

  chart:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: The chart names the image of this release
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,} version=${GITHUB_REF_NAME#v}
          sed -i "s|^  image: gossamer$|  image: $image|" deploy/helm/gossamer/Chart.yaml
          helm package deploy/helm/gossamer --version "$version" --app-version "$version"
          helm template "gossamer-$version.tgz" --kube-version 1.34.0 | grep -F "image: \"$image:$version\""
      - uses: actions/upload-artifact@v7
        with:
          name: chart
          path: gossamer-*.tgz
          if-no-files-found: error

  # Only this job can write, and it runs none of the code that was built.
  publish:
    needs: [test, chart, start-on-linux, start-on-windows]
    # Two releases must not both decide that they are the newest.
    concurrency: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: packages
      - uses: actions/download-artifact@v8
        with:
          name: chart
      - run: sha256sum --check SHA256SUMS && sha256sum gossamer-*.tgz >>SHA256SUMS
      - name: Only the newest version becomes the latest
        run: |
          released=$(gh release list --exclude-drafts --exclude-pre-releases --limit 1000 --json tagName --jq '.[].tagName')
          newest=$(printf '%s\n' "$released" "$GITHUB_REF_NAME" | sort --version-sort | tail -n 1)
          if [ "$newest" = "$GITHUB_REF_NAME" ]; then echo IS_LATEST=true; else echo IS_LATEST=false; fi >>"$GITHUB_ENV"
      - name: One image for both architectures
        run: |
          image=ghcr.io/${GH_REPO,,} version=${GITHUB_REF_NAME#v}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          for machine in x86_64 aarch64; do
            docker load --input gossamer-*-image-"$machine".tar
            docker tag gossamer:latest "$image:$version-$machine"
            docker push "$image:$version-$machine"
          done
          tags=(--tag "$image:$version")
          if [ "$IS_LATEST" = true ]; then tags+=(--tag "$image:latest"); fi
          docker buildx imagetools create "${tags[@]}" "$image:$version-"{x86_64,aarch64}
      - name: The chart, after its image
        run: |
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm push gossamer-*.tgz "oci://ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts"
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --latest="$IS_LATEST" --title "Gossamer ${GITHUB_REF_NAME#v}" --generate-notes gossamer* SHA256SUMS
