# The image is the program, under the names of MinIO too, with a shell, `curl` and `wget` for health checks. `deploy/package` builds it; in a
# folder where its tar.gz was unpacked, `docker build -f …/deploy/image/Dockerfile .` does the same.
ARG BASE=debian:stable-slim
FROM $BASE AS debian
RUN apt-get update && apt-get install -y --no-install-recommends busybox ca-certificates curl wget
COPY gossamer /usr/bin/
COPY LICENSE-MIT LICENSE-APACHE THIRD-PARTY-NOTICES /image/usr/share/doc/gossamer/
RUN mkdir -p /image/tmp /image/etc /image/usr/bin && chmod 1777 /image/tmp \
    && cp -L --parents $(ldd /bin/bash /bin/busybox /usr/bin/curl /usr/bin/wget /usr/bin/gossamer | grep -o '/[^ ]*' | grep -v ':$' | sort -u) \
        /etc/ssl/certs/ca-certificates.crt /usr/share/doc/*/copyright /usr/share/common-licenses/* /image \
    && cp /bin/bash /bin/busybox /usr/bin/curl /usr/bin/wget /usr/bin/gossamer /image/usr/bin \
    && ln -s usr/bin /image/bin && ln -s bash /image/usr/bin/sh \
    && for name in minio silo mc docker-entrypoint.sh; do ln -s gossamer /image/usr/bin/$name; done \
    && mkdir -p /image/opt/bin && ln -s ../../usr/bin/gossamer /image/opt/bin/minio \
    && chroot /image /usr/bin/busybox --install -s /usr/bin \
    && printf '%s\n' root:x:0:0::/root:/bin/sh gossamer:x:4068:4068::/home:/bin/sh >/image/etc/passwd \
    && printf '%s\n' root:x:0: gossamer:x:4068: >/image/etc/group \
    && mkdir -p /image/var/lib/gossamer /image/var/lib/gossamer-known /image/home/.local/share /image/root \
    && ln -s /var/lib/gossamer /image/home/.local/share/gossamer

FROM scratch
COPY --from=debian /image /
RUN chown gossamer: /home /var/lib/gossamer /var/lib/gossamer-known && chmod 700 /var/lib/gossamer \
    && mkdir -m 777 /data /var/lib/gossamer-container && chown gossamer: /data /var/lib/gossamer-container
# There is no USER: a server becomes the owner of its data folder by itself (machine/src/container.rs).
ENV HOME=/home GOSSAMER_KNOWN=/var/lib/gossamer-known/folders GOSSAMER_HIDE_TOKEN=1 MC_CONFIG_DIR=/tmp/.mc
VOLUME /var/lib/gossamer /var/lib/gossamer-known /data
EXPOSE 9000
# A server notes its URL. On a read-only file system it cannot, and the usual ports are tried. A container for `mc` has nothing to check.
HEALTHCHECK --interval=5s --retries=18 CMD \
    ask() { curl -fsS --noproxy '*' "$1"; }; \
    if url=$(cat /var/lib/gossamer-container/health 2>/dev/null); then ask "$url"; \
    elif grep -qsE '^(gossamer|minio|silo|docker-entry)' /proc/[0-9]*/comm; then \
        ask http://127.0.0.1:4069/healthz || ask http://127.0.0.1:9000/minio/health/ready; \
    fi || exit 1
ENTRYPOINT ["gossamer"]
CMD ["up"]
