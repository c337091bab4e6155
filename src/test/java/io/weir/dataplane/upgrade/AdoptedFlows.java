package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.flows.FlowCommands;
import io.weir.dataplane.host.MapSets;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.LoadedObjects;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** Inserts flows into a pinned table, as a migration does. */
public final class AdoptedFlows {

    private AdoptedFlows() {}

    /** Creates a flow whose first and last packets both arrived the given number of jiffies ago. */
    public static OldFlow flow(String client, int port, Endpoint target, int targetIndex, long ageJiffies) {
        return new OldFlow(
                new Flow.Peer(IpAddress.parse(client), port),
                new Flow.Peer(IpAddress.parse("10.0.1.1"), 80),
                new Flow.Peer(target.address(), target.port()),
                Protocol.TCP.number(),
                FlowState.ESTABLISHED,
                0,
                0,
                0,
                targetIndex,
                0,
                0,
                -ageJiffies,
                -ageJiffies,
                OldFlow.NO_TOTALS,
                OldFlow.Translation.NONE,
                0);
    }

    /** Inserts flows into the flow table that is pinned in the given directory. */
    public static void put(Path mapDirectory, List<OldFlow> flows) {
        Map<String, BpfMap> maps = MapSets.open(mapDirectory);
        ObjectFiles files = new ObjectFiles(List.of("weir_order"), Map.of());
        try (BpfObjects objects = LoadedObjects.load(files, new Sizes(1), maps);
                FlowCommands commands = new FlowCommands(objects)) {
            FlowCommands.Batch<OldFlow> batch =
                    commands.batch((flow, command) -> flow.write(command, flow.state(), 0), (flow, result) -> {
                        if (result != FlowCommandAbi.ORDER_DONE) {
                            throw new AssertionError("the result for " + flow + " is " + result);
                        }
                    });
            flows.forEach(batch::add);
            batch.run();
        } finally {
            maps.values().forEach(BpfMap::close);
        }
    }
}
