package io.weir.admin.metrics;

import io.weir.model.Outage;
import io.weir.model.Outage.Ongoing;
import java.util.List;

/** The metric of outages. Every kind is present from the start, so that alerts see it begin. */
final class OutageMetrics {

    private OutageMetrics() {}

    static MetricFamily of(List<Ongoing> outages) {
        MetricFamily family =
                MetricFamily.gauge("lb_outages", "Present outages by kind; 'weir status' names them.", "kind");
        for (Outage.Kind kind : Outage.Kind.values()) {
            family.add(
                    outages.stream().filter(one -> one.outage().kind() == kind).count(), kind.word());
        }
        return family;
    }
}
