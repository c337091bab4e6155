package io.weir.linux.bpf;

import io.weir.linux.NativeFunction;

/** The number of CPUs that this host can have, online or not. A per-CPU map has a value for each of them. */
public final class Cpus {

    private static final int POSSIBLE =
            NativeFunction.libbpfInt("libbpf_num_possible_cpus").check("counting possible CPUs");

    private Cpus() {}

    public static int possible() {
        return POSSIBLE;
    }
}
