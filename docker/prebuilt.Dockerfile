# Eddy's image from programs that were built on this machine, which must be Debian 12 as the image is: `./dev docker`
# puts them into build/image. It saves compiling everything a second time; docker/Dockerfile builds from source.
FROM eddy-runtime
# The C++ libraries that the programs were built with. After ldconfig, they come before those of Debian.
COPY build/image/lib/ /usr/local/lib/
USER root
RUN ldconfig
USER eddy
COPY build/image/eddyd build/image/eddyctl /usr/local/bin/
COPY LICENSE build/image/third-party.txt /usr/share/doc/eddy/
