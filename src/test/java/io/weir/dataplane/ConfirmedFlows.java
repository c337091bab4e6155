// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane;

import io.weir.model.Flow;
import java.util.ArrayList;
import java.util.List;

/** Lists all flows of a data path except the half-open ones, in no particular order. */
public final class ConfirmedFlows {

    private ConfirmedFlows() {}

    public static List<Flow> of(KernelDataplane dataplane) {
        List<Flow> flows = new ArrayList<>();
        dataplane.walk(tracked -> flows.add(tracked.flow()));
        return flows;
    }

    public static List<Flow> of(PinnedDataplane dataplane) {
        List<Flow> flows = new ArrayList<>();
        dataplane.walk((flow, _) -> flows.add(flow));
        return flows;
    }
}
