package io.weir.dataplane.attach;

import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.maps.BpfMaps;
import io.weir.linux.KernelException;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.BpfObject;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.KernelTypes;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects NICs whose driver claims to support XDP redirects but drops the frames. Counts the lost frames, and stops
 * further redirects to such a NIC. This protection works only while the Weir process runs.
 */
public final class LostFrames implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(LostFrames.class);

    private static final String OBJECT = "weir_lost";

    private final List<BpfLink> links = new ArrayList<>();

    public LostFrames(BpfMaps maps) {
        try (BpfObject object =
                BpfObject.open(OBJECT, MemorySegment.ofArray(ObjectFiles.read(OBJECT)), KernelTypes.FILE)) {
            maps.shareWith(object);
            object.load();
            attach(object, "weir_lost", "xdp_devmap_xmit");
            attach(object, "weir_refused", "xdp_redirect_err");
        } catch (KernelException refused) {
            close();
            LOG.warn("cannot count the XDP frames that interfaces refuse: {}", refused.getMessage());
        }
    }

    private void attach(BpfObject object, String name, String tracepoint) {
        try (BpfProgram program = object.program(name).loaded()) {
            links.add(BpfLink.rawTracepoint(program, tracepoint));
        }
    }

    @Override
    public void close() {
        links.forEach(BpfLink::close);
        links.clear();
    }
}
