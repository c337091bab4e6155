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
    public static EarlierFlow flow(String client, int port, Endpoint target, int index, long jiffies) {
        return new EarlierFlow(
                new Flow.Peer(IpAddress.parse(client), port),
                new Flow.Peer(IpAddress.parse("10.0.1.1"), 80),
                new Flow.Peer(target.address(), target.port()),
                Protocol.TCP.number(),
                FlowState.ESTABLISHED,
                0,
                0,
                0,
                index,
                0,
                0,
                -jiffies,
                -jiffies,
                EarlierFlow.UNCOUNTED,
                EarlierFlow.Translation.NONE);
    }

    /** Inserts flows into the flow table that is pinned in the given directory. */
    public static void put(Path set, List<EarlierFlow> flows) {
        Map<String, BpfMap> maps = MapSets.open(set);
        ObjectFiles files = new ObjectFiles(List.of("weir_order"), Map.of());
        try (BpfObjects objects = LoadedObjects.load(files, new Sizes(1), maps);
                FlowCommands commands = new FlowCommands(objects)) {
            FlowCommands.Batch<EarlierFlow> batch =
                    commands.batch((flow, order) -> flow.write(order, flow.state(), 0), (flow, result) -> {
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
