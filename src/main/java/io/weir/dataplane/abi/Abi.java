package io.weir.dataplane.abi;

import io.weir.linux.bpf.Btf;

/**
 * The Java side of {@code bpf/abi/abi.h}, which explains the fields. This package has a class for each struct that Java
 * reads or writes. The offsets and sizes of the fields come from {@link #TYPES}.
 */
public final class Abi {

    public static final int FAMILY_ANY = 0;
    public static final int FAMILY_V4 = 4;
    public static final int FAMILY_V6 = 6;

    /** The BTF of all shared structs, enums and maps. */
    static final Btf TYPES = Btf.ofObject(ObjectFiles.read("weir_abi"));

    private Abi() {}
}
