# Links the C++ runtime into the node, because RHEL 9's is older than the one that RocksDB is compiled for.
# shellcheck shell=bash

# Puts a copy of the static runtime of the compiler CXX into a directory, and exports the variables that
# make the crate cc name that copy and the linker find it. Unlike RUSTFLAGS, they leave crates without
# C++ as they are.
link_cxx_statically() {
    local directory=$1 compiler runtime
    read -ra compiler <<<"${CXX:-c++}"
    runtime=$("${compiler[@]}" -print-file-name=libstdc++.a)
    [[ $runtime == /* ]] || fail "${compiler[*]} has no libstdc++.a: install its static C++ library"
    mkdir -p "$directory"
    # Under another name, the function cannot resolve to the C library's, in any order of linking.
    objcopy --redefine-sym arc4random=weft_arc4random "$runtime" "$directory/libweft_cxx.a"
    "${compiler[@]}" -O2 -fPIC -c packaging/arc4random.cc -o "$directory/arc4random.o"
    ar rs "$directory/libweft_cxx.a" "$directory/arc4random.o"
    export CXXSTDLIB=static:-bundle=weft_cxx LIBRARY_PATH=$directory${LIBRARY_PATH:+:$LIBRARY_PATH}
}
