package io.weir.config.keys;

import io.weir.config.edn.Edn;
import io.weir.config.keys.TargetKeys.Draft;
import io.weir.config.schema.JsonSchema;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Section;
import io.weir.config.schema.Value;
import io.weir.model.Destination;
import io.weir.model.Group;
import io.weir.model.HealthCheck;
import io.weir.model.MappedList;
import io.weir.model.PortRange;
import io.weir.model.Rules;
import io.weir.model.Target;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;

/** Reads and writes the targets of a group: a map for one target, a vector for several. */
public final class GroupKind implements Kind<Group> {

    /** For writing, and for the schema. Reading needs the defaults of the present settings. */
    public static final GroupKind ANY = new GroupKind(HealthCheck.DEFAULT, List.of());

    private final Kind<HealthCheck> healthCheck;
    private final List<PortRange> listener;

    /**
     * @param healthDefaults the defaults for the keys that a target's own {@code :health-check} does not have
     * @param listener the ports of the listener, if it has several: then targets need none
     */
    public GroupKind(HealthCheck healthDefaults, List<PortRange> listener) {
        this.healthCheck = HealthCheckKeys.STRUCTURE.over(healthDefaults);
        this.listener = listener;
    }

    @Override
    public Optional<Group> read(Value value) {
        if (!(value.edn() instanceof Edn.Vector)) {
            return build(value, List.of(value));
        }
        return value.items(TargetKeys.ALLOWED).flatMap(items -> {
            if (items.isEmpty() || items.size() > Group.MAX_TARGETS) {
                return value.refuse(
                        "found " + items.size() + " targets; a group has 1 to " + Group.MAX_TARGETS + " targets");
            }
            return build(value, items);
        });
    }

    @Override
    public List<Map<String, Object>> write(Group group) {
        return MappedList.of(group.targets(), TargetKeys.STRUCTURE::write);
    }

    @Override
    public Map<String, Object> schema() {
        return JsonSchema.reference("Targets");
    }

    /** The schema of the name {@code Targets}. */
    public static Map<String, Object> definition() {
        Map<String, Object> one = TargetKeys.STRUCTURE.schema();
        Map<String, Object> several =
                JsonSchema.type("array", "items", one, "minItems", 1, "maxItems", Group.MAX_TARGETS);
        return JsonSchema.inOrder(
                "oneOf",
                List.of(one, several),
                "description",
                "One target, or several with weights: up to 8 sum to 100, more are relative shares");
    }

    private Optional<Group> build(Value whole, List<Value> values) {
        List<Draft> drafts = new ArrayList<>();
        values.forEach(value -> Section.open(value, TargetKeys.ALLOWED)
                .map(section ->
                        TargetKeys.read(Keys.of(section, Optional.empty()), values.size(), healthCheck, listener))
                .ifPresent(drafts::add));
        refuseDuplicates(drafts);
        boolean weighted = refuseWrongSum(whole, values.size(), drafts);
        List<Target> targets =
                drafts.stream().flatMap(draft -> draft.target().stream()).toList();
        return weighted && targets.size() == values.size() ? Optional.of(new Group(targets)) : Optional.empty();
    }

    private static void refuseDuplicates(List<Draft> drafts) {
        Map<String, Draft> seen = new HashMap<>();
        for (Draft draft : drafts) {
            draft.destination().map(Destination::text).ifPresent(identity -> {
                Draft earlier = seen.putIfAbsent(identity, draft);
                if (earlier != null) {
                    draft.keys()
                            .refuse(identity + " is in this group twice, first "
                                    + earlier.keys().place());
                }
            });
        }
    }

    /** Whether all weights are valid and have a valid sum. */
    private static boolean refuseWrongSum(Value whole, int size, List<Draft> drafts) {
        List<Integer> weights =
                drafts.stream().flatMap(draft -> draft.weight().stream()).toList();
        if (weights.size() < size) {
            return false;
        }
        OptionalInt sum = Rules.wrongSum(weights);
        sum.ifPresent(wrong ->
                whole.refuse("the weights sum to " + wrong + "; in a group of 2 to 8 targets they sum to exactly 100"));
        return sum.isEmpty();
    }
}
