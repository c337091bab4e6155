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
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * A BTF file with only the kernel types that the data path's CO-RE relocations use. Without this file, libbpf would
 * parse several megabytes of the kernel's BTF again for each program that it loads.
 */
@SuppressWarnings("restricted") // libbpf returns pointers without a length
public final class KernelTypes {

    private static final String HELPER_IDS = "bpf_func_id";

    /** The structs to copy, if the kernel has them. */
    private static final List<String> STRUCTS = List.of("cpuinfo_x86", "net", "net_device");

    /** The members to copy. Members without a name are copied too, because the others can be nested in them. */
    private static final Set<String> MEMBERS = Set.of("", "ifindex", "nd_net", "net", "net_cookie");

    // The size and the field offsets of struct btf_type and struct btf_member.
    private static final int ENTRY_BYTES = 12;
    private static final int NAME = 0;
    private static final int TYPE_INFO = 4;
    private static final int TYPE_SIZE = 8;
    private static final int MEMBER_TYPE = 4;
    private static final int MEMBER_OFFSET = 8;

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
        copyType(kernel, find.check("finding " + HELPER_IDS, kernel, HELPER_IDS, BtfType.ENUM), copy);
        for (String struct : STRUCTS) {
            int id = find.call(kernel, struct, BtfType.STRUCT);
            if (id > 0) {
                copyType(kernel, id, copy);
            }
        }
    }

    /** Returns the id of the copy. A pointer becomes {@code void *}, because CO-RE treats all pointers alike. */
    private static int copyType(Object kernel, int id, Object copy) {
        int resolved = libbpfInt("btf__resolve_type", ADDRESS, JAVA_INT).check("resolving a type", kernel, id);
        MemorySegment type = libbpfPointer("btf__type_by_id", ADDRESS, JAVA_INT)
                .pointer(kernel, resolved)
                .reinterpret(Integer.MAX_VALUE);
        return switch (type.get(JAVA_INT, TYPE_INFO) >> 24 & 0x1f) {
            case BtfType.STRUCT, BtfType.UNION -> copyStruct(kernel, type, copy);
            case BtfType.INT, BtfType.ENUM ->
                libbpfInt("btf__add_type", ADDRESS, ADDRESS, ADDRESS).check("copying a type", copy, kernel, type);
            default -> libbpfInt("btf__add_ptr", ADDRESS, JAVA_INT).check("adding a pointer", copy, BtfType.VOID);
        };
    }

    private static int copyStruct(Object kernel, MemorySegment struct, Object copy) {
        MemorySegment names = libbpfPointer("btf__name_by_offset", ADDRESS, JAVA_INT)
                .pointer(kernel, 0)
                .reinterpret(Integer.MAX_VALUE);
        List<BtfType.Member> members = new ArrayList<>();
        int count = struct.get(JAVA_INT, TYPE_INFO) & 0xffff;
        for (long i = 1; i <= count; i++) {
            MemorySegment member = struct.asSlice(i * ENTRY_BYTES);
            String name = names.getString(member.get(JAVA_INT, NAME));
            if (MEMBERS.contains(name)) {
                int type = copyType(kernel, member.get(JAVA_INT, MEMBER_TYPE), copy);
                members.add(new BtfType.Member(name, type, member.get(JAVA_INT, MEMBER_OFFSET)));
            }
        }
        int id = libbpfInt("btf__add_struct", ADDRESS, ADDRESS, JAVA_INT)
                .check(
                        "adding a struct",
                        copy,
                        names.getString(struct.get(JAVA_INT, NAME)),
                        struct.get(JAVA_INT, TYPE_SIZE));
        NativeFunction addField = libbpfInt("btf__add_field", ADDRESS, ADDRESS, JAVA_INT, JAVA_INT, JAVA_INT);
        for (BtfType.Member member : members) {
            addField.check("adding a member", copy, member.name(), member.type(), (int) member.value(), 0);
        }
        return id;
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
