package io.weir.bench;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import io.weir.LoadBalancer;
import io.weir.bench.AdminApiConnection.Call;
import io.weir.config.ConfigTree;
import io.weir.config.keys.GroupKind;
import io.weir.config.schema.Keyword;
import io.weir.model.Group;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.function.IntConsumer;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * The kinds of configuration change that the benchmark times. Each change is applied to the configuration of {@link
 * LargeConfig#large}, through both the Java API and the admin API.
 */
final class ChangeKinds {

    private static final String ROUTED_CLIENT = "11.0.0.1";

    private static final ObjectMapper JSON = new ObjectMapper()
            .registerModule(new SimpleModule().addSerializer(Keyword.class, ToStringSerializer.instance));

    private final JavaChanges changes = new JavaChanges();

    /**
     * One kind of configuration change to measure.
     *
     * @param change the action that applies the change; it receives the iteration number
     * @param mapState reads a value from the BPF maps. The change has taken effect once this value is different
     */
    record Kind<C>(String name, C change, Supplier<Object> mapState) {}

    List<Kind<IntConsumer>> viaJavaApi(LoadBalancer balancer, MapObserver maps) {
        return kinds(maps, changes.actions(balancer));
    }

    List<Kind<IntFunction<Call>>> viaAdminApi(MapObserver maps) {
        String main = "proxies/" + LargeConfig.MAIN;
        String healthPath = "health/" + LargeConfig.MAIN + "/" + JavaChanges.FORCED;
        List<IntFunction<Call>> actions = List.of(
                alternate(
                        put(main + "/targets", changes.weights.getFirst()),
                        put(main + "/targets", changes.weights.getLast())),
                alternate(
                        put(main + "/targets", changes.targets.getFirst()),
                        put(main + "/targets", changes.targets.getLast())),
                alternate(
                        delete(main + "/routes/"
                                + URLEncoder.encode(changes.route.source().text(), StandardCharsets.UTF_8)),
                        new Call("POST", main + "/routes", json(ConfigTree.of(changes.route)))),
                alternate(
                        new Call(
                                "POST",
                                "drains",
                                json(Map.of("proxy", LargeConfig.MAIN, "target", JavaChanges.DRAINED.toString()))),
                        delete("drains/" + JavaChanges.DRAINED + "?proxy=" + LargeConfig.MAIN)),
                alternate(
                        new Call("PUT", healthPath, json(Map.of("status", "unhealthy"))),
                        new Call("PUT", healthPath, json(Map.of("status", "auto")))),
                alternate(
                        new Call("POST", "proxies", json(ConfigTree.of(changes.extraProxy))),
                        delete("proxies/" + changes.extraProxy.name())));
        return kinds(maps, actions);
    }

    /**
     * Pairs each configuration change with a function that reads its effect from the BPF maps. The changes must be in
     * the order of {@link JavaChanges#KINDS}.
     */
    private static <C> List<Kind<C>> kinds(MapObserver maps, List<C> actions) {
        Supplier<Object> slots = () -> maps.maglevTableOffset(JavaChanges.VIP);
        Supplier<Object> route = () -> maps.hasRoute(JavaChanges.VIP, ROUTED_CLIENT);
        Supplier<Object> proxy = () -> maps.hasService(JavaChanges.EXTRA_VIP);
        List<Supplier<Object>> mapStates = List.of(slots, slots, route, slots, slots, proxy);
        return IntStream.range(0, actions.size())
                .mapToObj(i -> new Kind<>(JavaChanges.KINDS.get(i), actions.get(i), mapStates.get(i)))
                .toList();
    }

    private static IntFunction<Call> alternate(Call first, Call second) {
        return i -> i % 2 == 0 ? first : second;
    }

    private static Call put(String path, Group group) {
        return new Call("PUT", path, json(GroupKind.ANY.write(group)));
    }

    private static Call delete(String path) {
        return new Call("DELETE", path, "");
    }

    private static String json(Object tree) {
        try {
            return JSON.writeValueAsString(tree);
        } catch (JsonProcessingException impossible) {
            throw new IllegalStateException(impossible);
        }
    }
}
