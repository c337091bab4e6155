package io.weir.bench;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import io.weir.LoadBalancer;
import io.weir.bench.AdminCalls.Call;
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
 * The configuration changes whose duration is measured. Each change is applied to the configuration of {@link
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
     * @param seen reads a value from the BPF maps. The change has taken effect once this value is different
     */
    record Kind<C>(String name, C change, Supplier<Object> seen) {}

    List<Kind<IntConsumer>> byJava(LoadBalancer balancer, Witness witness) {
        return kinds(witness, changes.on(balancer));
    }

    List<Kind<IntFunction<Call>>> byAdminApi(Witness witness) {
        String main = "proxies/" + LargeConfig.MAIN;
        String declared = "health/" + LargeConfig.MAIN + "/" + JavaChanges.DECLARED;
        List<IntFunction<Call>> actions = List.of(
                calls(
                        put(main + "/targets", changes.weights.getFirst()),
                        put(main + "/targets", changes.weights.getLast())),
                calls(
                        put(main + "/targets", changes.targets.getFirst()),
                        put(main + "/targets", changes.targets.getLast())),
                calls(
                        delete(main + "/routes/"
                                + URLEncoder.encode(changes.route.source().text(), StandardCharsets.UTF_8)),
                        new Call("POST", main + "/routes", json(ConfigTree.of(changes.route)))),
                calls(
                        new Call(
                                "POST",
                                "drains",
                                json(Map.of("proxy", LargeConfig.MAIN, "target", JavaChanges.DRAINED.toString()))),
                        delete("drains/" + JavaChanges.DRAINED + "?proxy=" + LargeConfig.MAIN)),
                calls(
                        new Call("PUT", declared, json(Map.of("status", "unhealthy"))),
                        new Call("PUT", declared, json(Map.of("status", "auto")))),
                calls(
                        new Call("POST", "proxies", json(ConfigTree.of(changes.extra))),
                        delete("proxies/" + changes.extra.name())));
        return kinds(witness, actions);
    }

    /**
     * Pairs each configuration change with a function that reads its effect from the BPF maps. The changes must be in
     * the order of {@link JavaChanges#KINDS}.
     */
    private static <C> List<Kind<C>> kinds(Witness witness, List<C> actions) {
        Supplier<Object> slots = () -> witness.slots(JavaChanges.VIP);
        Supplier<Object> route = () -> witness.hasRoute(JavaChanges.VIP, ROUTED_CLIENT);
        Supplier<Object> proxy = () -> witness.hasService(JavaChanges.EXTRA_VIP);
        List<Supplier<Object>> seen = List.of(slots, slots, route, slots, slots, proxy);
        return IntStream.range(0, actions.size())
                .mapToObj(i -> new Kind<>(JavaChanges.KINDS.get(i), actions.get(i), seen.get(i)))
                .toList();
    }

    private static IntFunction<Call> calls(Call first, Call second) {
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
