# The image of `./dev image`, for those who build with a container engine:
#   podman build -t localhost/conclave:VERSION .
#   docker build -t localhost/conclave:VERSION -f Containerfile .
FROM docker.io/library/debian:12 AS build
# Debian's GCC and CMake are too old, so ./dev installs newer ones with micromamba.
COPY --from=docker.io/mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/micromamba
WORKDIR /src
COPY . .
RUN ./dev image && deploy/image/build_image.py build --rootfs /rootfs

FROM scratch
COPY --from=build /rootfs/ /
USER 65532:65532
ENV PATH=/usr/bin
WORKDIR /data
EXPOSE 2379 2381 7400 7401
ENTRYPOINT ["/usr/bin/conclaved"]
