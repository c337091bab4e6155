package io.weir.linux.bpf;

import io.weir.linux.NativeFunction;

/** The number of possible CPUs. A per-CPU map has a value for each of them. */
public final class Cpus {

    private static final NativeFunction COUNT = NativeFunction.libbpfInt("libbpf_num_possible_cpus");

    private Cpus() {}

    /** Read once, because it is fixed when the kernel boots. */
    private static final class Holder {
        static final int POSSIBLE = COUNT.check("counting possible CPUs");
    }

    public static int possible() {
        return Holder.POSSIBLE;
    }
}
