package io.weir.engine.loop;

import io.weir.engine.image.Image;
import io.weir.engine.image.Image.Slice;
import io.weir.engine.image.Write;
import io.weir.engine.plan.PortBits;
import io.weir.model.ControlPlane.Rate;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;

/** Formats each data path write as readable text, for use in assertions. */
final class WriteText {

    private WriteText() {}

    static String of(Write write) {
        return switch (write) {
            case Write.PutTarget put -> "target " + put.index() + " = " + put.endpoint();
            case Write.RemoveTarget remove -> "target " + remove.index() + " removed, was " + remove.endpoint();
            case Write.PutSlots put -> "slots " + slice(put.slice()) + " = " + slotCounts(put.slots());
            case Write.PutGroup put ->
                "group " + put.group().group() + " " + put.group().family()
                        + (put.slice().equals(Slice.EMPTY) ? " removed" : " = slots " + slice(put.slice()));
            case Write.PutService put ->
                "service " + service(put.key()) + " = proxy " + put.service().proxy() + " group "
                        + put.service().group() + flags(put.service());
            case Write.RemoveService remove -> "service " + service(remove.key()) + " removed";
            case Write.PutRoute(var key, var route) ->
                match(key) + " = group " + route.group() + (route.persistent() ? " PERSISTENT" : "");
            case Write.RemoveRoute remove -> match(remove.key()) + " removed";
            case Write.PutPort put -> "port " + put.port() + " = " + ports(put.bits());
            case Write.PutParameters put ->
                "settings = idle " + put.parameters().timeouts().established().toSeconds() + " s"
                        + (put.parameters().events() ? " EVENTS" : "")
                        + (put.parameters().totals() ? " TOTALS" : "")
                        + limit(", of each source ", put.parameters().limits().perSource())
                        + limit(", of each target ", put.parameters().limits().perTarget())
                        + ranges(put.parameters().ranges())
                        + (put.parameters().retiring().isEmpty()
                                ? ""
                                : ", retiring " + new TreeMap<>(put.parameters().retiring()));
            case Write.Attach attach ->
                "attach " + attach.interfaceName() + " index " + attach.hook().interfaceIndex() + " "
                        + attach.hook().mode();
            case Write.Detach detach -> "detach " + detach.interfaceName();
        };
    }

    private static String ranges(long rangeBits) {
        return rangeBits == 0
                ? ""
                : BitSet.valueOf(new long[] {rangeBits}).stream()
                        .mapToObj(bit -> 1024 * bit + "-" + (1024 * bit + 1023))
                        .collect(Collectors.joining(" ", ", several ports in ", ""));
    }

    private static String limit(String label, Optional<Rate> limit) {
        return limit.map(rate -> label + rate.perSecond() + "/s, " + rate.burst() + " at once")
                .orElse("");
    }

    private static String slice(Slice slice) {
        return slice.offset() + "+" + slice.size();
    }

    /** Returns how many slots of a lookup table each target has. */
    private static String slotCounts(Image.Slots slots) {
        Map<Integer, Long> counts = Arrays.stream(slots.toArray())
                .boxed()
                .collect(Collectors.groupingBy(Function.identity(), TreeMap::new, Collectors.counting()));
        return counts.entrySet().stream()
                        .map(entry -> entry.getKey() + " x " + entry.getValue())
                        .collect(Collectors.joining(", "))
                + slots.draining().stream()
                        .map(target -> ", " + target + " keeps its datagrams")
                        .collect(Collectors.joining());
    }

    private static String match(Image.Match match) {
        return switch (match) {
            case Image.RouteKey key -> "route proxy " + key.proxy() + " " + key.source();
            case Image.SniKey key -> "name proxy " + key.proxy() + " " + key.name();
        };
    }

    private static String service(Image.ServiceKey key) {
        return key.address().map(Object::toString).orElse("interface " + key.interfaceIndex()) + " port " + key.ports()
                + (key.portBits() == 0 ? "" : " of a range") + " " + key.protocol();
    }

    private static String flags(Image.Service service) {
        return service.options().flags().stream()
                .sorted()
                .map(flag -> " " + flag)
                .collect(Collectors.joining());
    }

    private static String ports(int bits) {
        String text = ((bits & PortBits.LISTENER_TCP) != 0 ? " listener TCP" : "")
                + ((bits & PortBits.LISTENER_UDP) != 0 ? " listener UDP" : "")
                + ((bits & PortBits.TARGET_TCP) != 0 ? " target TCP" : "")
                + ((bits & PortBits.TARGET_UDP) != 0 ? " target UDP" : "");
        return text.isEmpty() ? "none" : text.trim();
    }
}
