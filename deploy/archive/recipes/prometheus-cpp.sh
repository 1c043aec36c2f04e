# shellcheck shell=bash disable=SC2086  # lists of words
# conclave uses only the writer of the text format.
$CXX $CXXFLAGS -c core/src/text_serializer.cc core/src/serializer.cc
$AR rcs "$PREFIX/lib/libprometheus-cpp-core.a" text_serializer.o serializer.o
