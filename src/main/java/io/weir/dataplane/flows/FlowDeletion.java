package io.weir.dataplane.flows;

import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.model.Flow;
import java.util.List;

/** Ends flows by order, so that user space never writes to the flow table, and no end is counted twice. */
public final class FlowDeletion {

    private final FlowCommands commands;

    public FlowDeletion(FlowCommands commands) {
        this.commands = commands;
    }

    /** Returns when they have ended. */
    public void end(List<Flow> flows) {
        commands.runAll(flows, (flow, command) -> {
            FlowCommandCodec.writeEnds(
                    command,
                    flow.client(),
                    flow.vip(),
                    flow.target(),
                    flow.protocol().number());
            FlowCommandAbi.FlowOrder.WORK.set(command, FlowCommandAbi.ORDER_END);
        });
    }
}
