package io.weir.dataplane.abi;

import io.weir.linux.bpf.Btf;

/**
 * The Java side of {@code bpf/abi/abi.h}. Each struct that Java reads or writes has a class with the fields that it uses, grouped by
 * subject. Offsets and sizes come from {@link #TYPES}; {@code bpf/abi/abi.h} explains the fields.
 */
public final class Abi {

    public static final int FAMILY_ANY = 0;
    public static final int FAMILY_V4 = 4;
    public static final int FAMILY_V6 = 6;

    /** The BTF of all shared structs, enums and maps. */
    static final Btf TYPES = Btf.ofObject(ObjectFiles.read(ObjectFiles.SHIPPED, "weir_abi"));

    private Abi() {}
}
