# Publishes packages, images and checksums for a tag such as v0.4.0. CONTRIBUTING.md has the steps around it.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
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
      - name: The package installs, and its program runs
        run: apt-get install -y --no-install-recommends ./target/package/gossamer_*_amd64.deb && gossamer --version
      - name: Checksums
        working-directory: target/package
        run: sha256sum gossamer* >SHA256SUMS
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: target/package
          if-no-files-found: error

  # Only this job can write, and it runs none of the code that was built.
  publish:
    needs: build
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
      - run: sha256sum --check SHA256SUMS
      - name: One image for both architectures
        run: |
          image=ghcr.io/${GH_REPO,,} version=${GITHUB_REF_NAME#v}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          for machine in x86_64 aarch64; do
            docker load --input gossamer-*-image-"$machine".tar
            docker tag gossamer:latest "$image:$version-$machine"
            docker push "$image:$version-$machine"
          done
          docker buildx imagetools create --tag "$image:$version" --tag "$image:latest" "$image:$version-"{x86_64,aarch64}
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --title "Gossamer ${GITHUB_REF_NAME#v}" --generate-notes gossamer* SHA256SUMS
