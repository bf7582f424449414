# Stand-ins for public images, with Debian's real programs. See tools/servers/chroot.py.

FROM docker-older AS older
RUN ["/bin/busybox", "--install", "-s", "/bin"]

FROM docker-newer AS newer
RUN ["/bin/busybox", "--install", "-s", "/bin"]

# As in Alpine, there is musl and no glibc, and /lib is a real folder.
FROM scratch AS alpine
COPY --from=docker-older /bin/busybox /bin/
COPY --from=docker-older /lib/x86_64-linux-musl/libc.so /lib/ld-musl-x86_64.so.1
RUN ["/bin/busybox", "--install", "-s", "/bin"]

FROM older AS redis
CMD ["redis-server", "--protected-mode", "no", "--save", ""]

FROM older AS postgres
RUN echo postgres:x:999:999::/tmp:/bin/sh >/etc/passwd && chmod 1777 /tmp
ENV PATH=/usr/lib/postgresql/15/bin:/usr/bin:/bin PGDATA=/tmp/data PGHOST=/tmp
USER 999:999
RUN initdb --no-sync && echo 'host all all all scram-sha-256' >>/tmp/data/pg_hba.conf
COPY postgres.sh /
STOPSIGNAL SIGINT
CMD ["sh", "/postgres.sh"]
