package io.weir.examples;

import io.prometheus.client.Collector;
import io.prometheus.client.CollectorRegistry;
import io.prometheus.client.exporter.common.TextFormat;
import io.weir.LoadBalancer;
import java.io.IOException;
import java.io.StringWriter;

/** Shows how an application can publish Weir's metrics together with its own metrics. */
public final class MetricsExample {

    private MetricsExample() {}

    /** Adds Weir's metrics to the application's Prometheus registry, and returns all metrics in the text format. */
    public static String scrape(LoadBalancer lb, CollectorRegistry registry) throws IOException {
        Collector collector = lb.collector().register(registry);
        try {
            StringWriter text = new StringWriter();
            TextFormat.write004(text, registry.metricFamilySamples());
            return text.toString();
        } finally {
            registry.unregister(collector); // must happen before the load balancer is closed
        }
    }
}
