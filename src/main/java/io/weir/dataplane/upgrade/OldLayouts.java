package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.Layout;
import io.weir.engine.DataplaneException;
import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.Btf;

/** Reads the map layouts of another Weir version from the type information (BTF) that the kernel keeps. */
final class OldLayouts {

    private OldLayouts() {}

    static Layout key(BpfMap map) {
        int type = map.info().keyTypeId();
        return of(map).struct(type).map(Layout::of).orElseThrow(() -> unknown(map, "struct " + type));
    }

    static Layout value(BpfMap map) {
        int type = map.info().valueTypeId();
        return of(map).struct(type).map(Layout::of).orElseThrow(() -> unknown(map, "struct " + type));
    }

    static Layout named(BpfMap map, String name) {
        return of(map).struct(name).map(Layout::of).orElseThrow(() -> unknown(map, name));
    }

    private static DataplaneException unknown(BpfMap map, String typeName) {
        return new DataplaneException("the kernel does not know the type " + typeName + " of " + map, 0);
    }

    static Btf of(BpfMap map) {
        try {
            return Btf.ofKernel(map.info().btfId());
        } catch (KernelException refused) {
            if (refused.errno() != Errno.EPERM) {
                throw refused;
            }
            throw new DataplaneException(
                    "the pin path contains the flows of another version, and reading them requires CAP_SYS_ADMIN: start"
                            + " this version once as root (a container with --cap-add SYS_ADMIN), or end all connections (weir detach)",
                    Errno.EPERM,
                    refused);
        }
    }
}
