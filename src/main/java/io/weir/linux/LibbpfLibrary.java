package io.weir.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.SymbolLookup;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Finds libbpf: the packaged copy if the property {@code weir.libbpf} gives its path, otherwise the system's. */
@SuppressWarnings("restricted") // this package exists for native access
public final class LibbpfLibrary {

    private static final String SYSTEM_LIBRARY = "libbpf.so.1";

    private LibbpfLibrary() {}

    public static SymbolLookup load() {
        return load(System.getProperty("weir.libbpf"));
    }

    /** Loads libbpf. If a bundled copy fails to load, the system's copy is not tried, because it may be too old. */
    static SymbolLookup load(@Nullable String bundled) {
        String library = bundled == null ? SYSTEM_LIBRARY : bundled;
        try {
            return SymbolLookup.libraryLookup(library, Arena.global());
        } catch (IllegalArgumentException missing) {
            throw new KernelException(
                    "loading " + library + " (" + remedy(bundled) + ")", 0, String.valueOf(missing.getMessage()));
        }
    }

    private static String remedy(@Nullable String bundled) {
        if (bundled == null) {
            return "install libbpf 1.0 or newer: the package libbpf1 on Debian and Ubuntu, libbpf on RHEL";
        }
        return Files.isReadable(Path.of(bundled))
                ? "install libelf and zlib: the packages libelf1 and zlib1g on Debian and Ubuntu,"
                        + " elfutils-libelf and zlib on RHEL"
                : "the file is missing or unreadable: reinstall Weir";
    }
}
