// SPDX-License-Identifier: Apache-2.0
package io.weir.linux.bpf;

import io.weir.linux.Descriptor;
import java.nio.file.Path;

/** Owns a file descriptor for a map, a program or a link. */
public abstract sealed class BpfHandle implements AutoCloseable permits BpfMap, BpfProgram, BpfLink {

    private final Descriptor descriptor;

    BpfHandle(int descriptor) {
        this.descriptor = new Descriptor(descriptor);
    }

    /** The descriptor, valid until this object is closed. */
    public final int descriptor() {
        return descriptor.number();
    }

    public final void pin(Path path) {
        Pins.pin(descriptor(), path);
    }

    @Override
    public final void close() {
        descriptor.close();
    }
}
