// SPDX-License-Identifier: Apache-2.0
package io.weir.linux.bpf;

import static io.weir.linux.NativeFunction.libbpfInt;
import static io.weir.linux.NativeFunction.libbpfPointer;
import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.linux.KernelException;
import io.weir.linux.NativeFunction;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Optional;

/**
 * A BTF file with only the kernel types that the data path's CO-RE relocations use. Without this file, libbpf would
 * parse several megabytes of the kernel's BTF again for each program that it loads.
 */
public final class KernelTypes {

    static final String HELPER_IDS = "bpf_func_id";
    static final String X86_ONLY = "cpuinfo_x86";
    private static final int MFD_CLOEXEC = 1;

    /** The path of a temporary BTF file with only the types that Weir needs. Empty if it could not be created. */
    public static final Optional<String> FILE = extract();

    private KernelTypes() {}

    private static Optional<String> extract() {
        try {
            Object kernel = libbpfPointer("btf__load_vmlinux_btf").checkErrno("reading the kernel's BTF");
            Object copy = libbpfPointer("btf__new_empty").checkErrno("creating BTF");
            try {
                copyTypes(kernel, copy);
                return Optional.of(write(copy));
            } finally {
                List.of(kernel, copy).forEach(libbpfInt("btf__free", ADDRESS)::run);
            }
        } catch (KernelException unavailable) {
            return Optional.empty(); // missing BTF is reported later, when the first BPF program is loaded
        }
    }

    private static void copyTypes(Object kernel, Object copy) {
        NativeFunction find = libbpfInt("btf__find_by_name_kind", ADDRESS, ADDRESS, JAVA_INT);
        int id = find.check("finding " + HELPER_IDS, kernel, HELPER_IDS, BtfType.ENUM);
        Object helpers = libbpfPointer("btf__type_by_id", ADDRESS, JAVA_INT).checkErrno("reading a type", kernel, id);
        libbpfInt("btf__add_type", ADDRESS, ADDRESS, ADDRESS).check("copying a type", copy, kernel, helpers);
        if (find.call(kernel, X86_ONLY, BtfType.STRUCT) > 0) {
            // An empty struct is enough: the BPF code only tests whether this type exists, to detect x86.
            libbpfInt("btf__add_struct", ADDRESS, ADDRESS, JAVA_INT).check("adding a struct", copy, X86_ONLY, 0);
        }
    }

    private static String write(Object btf) {
        MemorySegment size = NativeFunction.ints(0);
        Object bytes = libbpfPointer("btf__raw_data", ADDRESS, ADDRESS).checkErrno("encoding BTF", btf, size);
        Object file = NativeFunction.libc("memfd_create", JAVA_INT, ADDRESS, JAVA_INT)
                .checkErrno("creating a file in memory", "btf", MFD_CLOEXEC);
        NativeFunction.libc("write", JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG)
                .checkErrno("writing BTF", file, bytes, (long) size.get(JAVA_INT, 0));
        return "/proc/self/fd/" + file;
    }
}
