# RAM_PREVIEW, the build of `./run --preview`: a server that compiles as soon as possible, for a
# first look. src/base/preview.h makes it say so.

add_compile_definitions(RAM_PREVIEW=1)
add_compile_options(-O0 -g0 $<$<COMPILE_LANG_AND_ID:CXX,Clang>:-fpch-instantiate-templates>)

# This rule comes before all others, so nothing is copied.
install(CODE [[message(FATAL_ERROR "This is the unoptimised build of ./run --preview, which "
  "cannot be installed.\nRemedy: ./run build && cmake --install build/release")]] ALL_COMPONENTS)
