package io.weir.dataplane.flows;

import io.weir.dataplane.abi.OrderAbi;
import io.weir.model.Flow;
import java.util.List;

/** Ends flows by order, so that user space never writes to the flow table, and no end is counted twice. */
public final class FlowEnding {

    private final FlowOrders orders;

    public FlowEnding(FlowOrders orders) {
        this.orders = orders;
    }

    /** Returns when they have ended. */
    public void end(List<Flow> flows) {
        orders.runAll(flows, (flow, order) -> {
            OrderCodec.writeEnds(
                    order,
                    flow.client(),
                    flow.vip(),
                    flow.target(),
                    flow.protocol().number());
            OrderAbi.FlowOrder.WORK.set(order, OrderAbi.ORDER_END);
        });
    }
}
