// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.flows;

import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.SourceTable;
import java.util.Map;
import java.util.function.Supplier;

/** Creates tables of replicated flows for tests that load the BPF programs without running a node. */
public final class ReplicaTables {

    private ReplicaTables() {}

    /** @param hz the number of jiffies per second */
    public static KernelReplicaTable of(
            BpfObjects objects, FlowCommands commands, int hz, Supplier<Map<Integer, String>> proxyNames) {

        return new KernelReplicaTable(
                objects,
                commands,
                new FlowCommandCodec(new Jiffies(hz), proxyNames),
                new SourceTable(objects::map),
                () -> {});
    }
}
