package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Group;
import io.weir.model.WhenNoTarget;
import io.weir.policy.Weights.Effective;
import io.weir.policy.Weights.Reason;
import io.weir.testing.Seed;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Invariants of the effective weights, checked with random groups of 1 to 50 targets. */
class WeightSharesTest {

    private static final int GROUPS = 1400;

    @Test
    void the_effective_weights_add_up_to_the_total_configured_weight() {
        forRandomGroups((candidates, effective) -> {
            int totalWeight = candidates.stream().mapToInt(Candidate::weight).sum();
            boolean anyUsable = !candidates.stream().allMatch(Candidate::isHardExcluded);
            if (anyUsable && totalWeight < 100 && candidates.size() <= Group.MAX_PERCENT_TARGETS) {
                assertRoundedSeparately(effective, totalWeight);
            } else {
                assertThat(effective.stream().mapToInt(Effective::weight).sum()).isEqualTo(anyUsable ? totalWeight : 0);
            }
        });
    }

    /** Small weights are rounded one by one, so that equal weights look equal. Their sum can differ from the total. */
    private static void assertRoundedSeparately(List<Effective> effective, int totalWeight) {
        double totalParts = effective.stream().mapToLong(Effective::parts).sum();
        for (Effective target : effective) {
            double exact = totalWeight * (target.parts() / totalParts);
            assertThat(target.weight()).isEqualTo(exact == 0 ? 0 : Math.max(1, Math.round(exact)));
        }
    }

    @Test
    void failed_targets_keep_getting_traffic_if_all_targets_have_failed() {
        forRandomGroups((candidates, effective) -> {
            boolean allFailed = candidates.stream().noneMatch(Candidate::isAvailable);
            for (int i = 0; i < candidates.size(); i++) {
                if (candidates.get(i).isHardExcluded()) {
                    assertThat(effective.get(i).parts()).isZero();
                    assertThat(effective.get(i).weight()).isZero();
                } else if (allFailed) {
                    assertThat(effective.get(i).parts()).isPositive();
                    assertThat(effective.get(i).reason()).isInstanceOf(Reason.AllFailed.class);
                }
            }
        });
    }

    @Test
    void rounding_changes_each_weight_by_less_than_1() {
        forRandomGroups((candidates, effective) -> {
            double totalParts = effective.stream().mapToLong(Effective::parts).sum();
            int totalWeight = candidates.stream().mapToInt(Candidate::weight).sum();
            assertThat(effective)
                    .allSatisfy(target -> assertThat(Math.abs(
                                    target.weight() - totalWeight * (target.parts() / Math.max(1, totalParts))))
                            .isLessThan(1));
        });
    }

    @Test
    void a_fully_available_target_never_gets_less_than_its_configured_weight() {
        forRandomGroups((candidates, effective) -> {
            for (int i = 0; i < candidates.size(); i++) {
                if (candidates.get(i).cause().isEmpty()) {
                    assertThat(effective.get(i).weight())
                            .isGreaterThanOrEqualTo(candidates.get(i).weight());
                }
            }
        });
    }

    private static void forRandomGroups(Invariant invariant) {
        Seed.runCases(GROUPS, random -> {
            List<Candidate> candidates = new ArrayList<>();
            int faultLevel = random.nextInt(4); // the higher this is, the more of the group's targets fail
            boolean hasSmallWeights = random.nextInt(4) == 0;
            RandomWeights.of(random, 1 + random.nextInt(50), 1).stream()
                    .map(weight -> hasSmallWeights ? 1 + weight % 5 : weight)
                    .forEach(weight -> candidates.add(candidate(weight, random, faultLevel)));
            invariant.check(candidates, Weights.effective(candidates, WhenNoTarget.DROP));
        });
    }

    private static Candidate candidate(int weight, Random random, int faultLevel) {
        Candidate candidate = Candidate.of(weight);
        for (int i = 0; i < faultLevel; i++) {
            candidate = switch (random.nextInt(12)) {
                case 0 -> candidate.excluded(Exclusion.DRAINED);
                case 1 -> candidate.excluded(Exclusion.UNRESOLVED);
                case 2, 3, 4 -> candidate.excluded(Exclusion.CIRCUIT_OPEN);
                case 5, 6, 7 -> candidate.excluded(Exclusion.unhealthy("timed out"));
                case 8, 9 -> candidate.halfOpen(random.nextInt(101) / 100.0);
                case 10 -> candidate.recovering(25 * random.nextInt(1, 4));
                default -> candidate;
            };
        }
        return candidate;
    }

    private interface Invariant {
        void check(List<Candidate> candidates, List<Effective> effective);
    }
}
