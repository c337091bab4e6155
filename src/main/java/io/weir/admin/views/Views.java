package io.weir.admin.views;

import io.weir.config.ConfigTree;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.Purpose;
import io.weir.engine.Snapshot.RouteStatus;
import io.weir.engine.Snapshot.SniRouteStatus;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.MappedList;
import io.weir.model.Proxy;
import io.weir.model.Settings.XdpMode;
import io.weir.model.SourceRoute;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

public final class Views {

    private Views() {}

    /**
     * @param targetId the address or host name and the port, as configured
     * @param address the target's address; null while its host name is unresolved
     * @param reason the reason for the effective weight
     */
    public record TargetView(
            String targetId, Optional<String> address, int weight, int effectiveWeight, String reason) {}

    /**
     * @param config the route in the format that POST accepts
     * @param prefixes the client prefixes; several if the source is a host name with several addresses
     */
    public record SourceRouteView(
            String source,
            @ConfigShape("SourceRoute") Map<String, Object> config,
            List<String> prefixes,
            List<TargetView> targets) {}

    /** @param config the route's configuration, in the format that POST accepts */
    public record SniRouteView(
            String sniHostname, @ConfigShape("SniRoute") Map<String, Object> config, List<TargetView> targets) {}

    /**
     * @param config the proxy's configuration, in the format that POST accepts
     * @param targets the targets for connections that match no route
     */
    public record ProxyView(
            String name,
            @ConfigShape("Proxy") Map<String, Object> config,
            List<TargetView> targets,
            List<SourceRouteView> sourceRoutes,
            List<SniRouteView> sniRoutes) {}

    /**
     * @param mode the attachment mode; empty (null in JSON) if the data path is not attached
     * @param why the reason for that mode, or for not being attached
     */
    public record InterfaceView(String name, Optional<XdpMode> mode, String why, List<Purpose> purposes) {}

    /** Assigns a predefined OpenAPI schema, such as "Proxy", to a response field. */
    @Retention(RetentionPolicy.RUNTIME)
    @Target(ElementType.RECORD_COMPONENT)
    public @interface ConfigShape {
        String value();
    }

    /** Milliseconds with three decimal places. */
    public static double millis(Duration time) {
        return time.toNanos() / 1000 / 1e3;
    }

    public static ProxyView of(ProxyStatus status) {
        Proxy proxy = status.proxy();
        List<SourceRouteView> routes = MappedList.of(status.routes(), Views::of);
        List<SniRouteView> sniRoutes = MappedList.of(status.sniRoutes(), Views::of);
        return new ProxyView(proxy.name(), ConfigTree.of(proxy), targets(status.targets()), routes, sniRoutes);
    }

    public static SniRouteView of(SniRouteStatus status) {
        return new SniRouteView(status.route().hostname(), ConfigTree.of(status.route()), targets(status.targets()));
    }

    public static SourceRouteView of(RouteStatus status) {
        SourceRoute route = status.route();
        List<String> prefixes = status.prefixes().stream().map(Object::toString).toList();
        return new SourceRouteView(route.source().text(), ConfigTree.of(route), prefixes, targets(status.targets()));
    }

    static List<TargetView> targets(List<TargetStatus> targets) {
        return targets.stream()
                .map(status -> new TargetView(
                        status.target().destination().text(),
                        status.endpoint().map(Object::toString),
                        status.target().weight(),
                        status.weight(),
                        status.reason().text()))
                .toList();
    }

    public static InterfaceView of(HookStatus hook) {
        List<Purpose> purposes = hook.purposes().stream().sorted().toList();
        return new InterfaceView(hook.interfaceName(), hook.attached(), hook.why(), purposes);
    }
}
