# An image of Shoal from this clone, for x86-64 or 64-bit ARM (docs/packages.md#containers):
#
#   docker build -t shoal .
#   docker build -t shoal-core --target core .     # the database alone
#
# It builds the Debian packages, and installs them as packaging/container/Containerfile does.
ARG BASE=debian:12-slim
ARG RUST=rust:1.100-slim-bookworm
ARG MICROMAMBA=mambaorg/micromamba:2

# --- the packages ---------------------------------------------------------------------------------

FROM $RUST AS rust
FROM $MICROMAMBA AS micromamba

# Debian's compilers, CMake and Python are too old, so deps/tools.sh takes them from conda-forge.
FROM $BASE AS core-tools
COPY --from=rust /usr/local/rustup/toolchains/*/ /usr/local/
COPY --from=micromamba /bin/micromamba /usr/local/bin/
RUN apt-get update && apt-get install -y --no-install-recommends build-essential ccache file
ENV DEBFULLNAME=Shoal DEBEMAIL=root@localhost SHOAL_CACHE=/cache
WORKDIR /shoal
COPY .python-version .
COPY deps deps
# The cache outlives a build, so the next one repeats no download and compiles only what changed.
ARG TARGETARCH
RUN --mount=type=cache,id=shoal-$TARGETARCH,target=/cache SHOAL_CORE=ON deps/tools.sh

FROM core-tools AS core-packages
COPY . .
ARG TARGETARCH
ARG JOBS
RUN --mount=type=cache,id=shoal-$TARGETARCH,target=/cache make deb-core

FROM core-tools AS packages
ARG TARGETARCH
RUN --mount=type=cache,id=shoal-$TARGETARCH,target=/cache deps/tools.sh
COPY . .
ARG JOBS
ARG HF_ENDPOINT
RUN --mount=type=cache,id=shoal-$TARGETARCH,target=/cache \
    make release && packaging/deb.sh build/release shoal shoal-models

# --- the images -----------------------------------------------------------------------------------

FROM $BASE AS server
# The user has the same number in every image: volumes outlive them.
RUN groupadd --gid 6333 shoal \
    && useradd --uid 6333 --gid shoal --home-dir /var/lib/shoal --no-create-home \
        --shell /usr/sbin/nologin shoal
# A slim Debian would drop the licences of what the packages carry.
RUN echo 'path-include /usr/share/doc/shoal*' >/etc/dpkg/dpkg.cfg.d/shoal
# Other containers reach both ports; which of them the outside reaches is up to whoever publishes.
ENV SHOALD_DATA=/var/lib/shoal \
    SHOALD_HTTP=0.0.0.0:6333 \
    SHOALD_NNG=tcp://0.0.0.0:6334
EXPOSE 6333 6334
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s \
    CMD ["sh", "-c", "SHOALC_KEY=${SHOALC_KEY:-${SHOALD_API_KEY:-$SHOALD_READ_ONLY_API_KEY}} shoal --timeout 4s status | grep -q ': ready$'"]
ENTRYPOINT ["shoald"]

FROM server AS core
RUN --mount=type=bind,from=core-packages,source=/shoal/build/packages,target=/packages \
    apt-get update \
    && apt-get install -y --no-install-recommends /packages/shoal-core_*.deb ca-certificates \
    && rm -rf /var/lib/apt/lists/*
USER shoal
WORKDIR /var/lib/shoal
VOLUME /var/lib/shoal

FROM server
RUN --mount=type=bind,from=packages,source=/shoal/build/packages,target=/packages \
    apt-get update \
    && apt-get install -y --no-install-recommends \
        /packages/shoal_*.deb /packages/shoal-models_*.deb ca-certificates rclone tesseract-ocr \
    && rm -rf /var/lib/apt/lists/*
USER shoal
WORKDIR /var/lib/shoal
VOLUME /var/lib/shoal
