package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.linux.Libc;
import io.weir.linux.NativeFunction;
import io.weir.linux.files.OwnFiles;
import java.nio.file.Path;

/** Pins maps, programs and links in a BPF file system, so that they outlive the process. */
public final class Pins {

    private static final long BPF_FS_MAGIC = 0xcafe4a11L;

    private static final NativeFunction PIN = NativeFunction.libbpfInt("bpf_obj_pin", JAVA_INT, ADDRESS);
    private static final NativeFunction GET = NativeFunction.libbpfInt("bpf_obj_get", ADDRESS);

    private Pins() {}

    /** Whether a path exists and is in a BPF file system. */
    public static boolean isBpfFileSystem(Path path) {
        return (Libc.fileSystemType(path.toString()) & 0xffffffffL) == BPF_FS_MAGIC;
    }

    /** Whether a path is in a BPF file system, or would be after its directories are created. */
    public static boolean wouldBeInBpfFileSystem(Path path) {
        return isBpfFileSystem(OwnFiles.nearestExisting(path.toAbsolutePath().normalize()));
    }

    /** Returns a path with its symbolic links resolved (bpffs can contain them). The path need not exist. */
    public static Path canonical(Path path) {
        return OwnFiles.realPath(path.toAbsolutePath().normalize()).normalize();
    }

    static void pin(int descriptor, Path path) {
        PIN.check("pinning to " + path, descriptor, path.toString());
    }

    static int open(Path path) {
        return GET.check("opening the pin " + path, path.toString());
    }
}
