// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.PoolAbi;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfObject;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.MappedArray;
import io.weir.testing.Clang;
import io.weir.testing.KernelTest;
import io.weir.testing.Seed;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Compares the data path's search for the least loaded target with a simple Java version, in groups of many sizes. */
@KernelTest
class LeastLoadedTest {

    private static final String SOURCE = """
            #include "select/pool.h"
            static __always_inline const struct route *hook_route(void) { return NULL; }
            static __always_inline bool hook_made_syn(void) { return false; }
            struct {
                __uint(type, BPF_MAP_TYPE_ARRAY);
                __uint(map_flags, BPF_F_MMAPABLE);
                __uint(max_entries, 1);
                __type(key, __u32);
                __type(value, __u32[5]);
            } input SEC(".maps");
            SEC("tc") int run_search(void *context) {
                const __u32 *in = bpf_map_lookup_elem(&input, &(__u32){ 0 });
                return in ? least_loaded(&(struct choice){ .slice = { in[0], in[1] }, .slot = in[2] }, in[3], 0, in[4]) : -2;
            }
            """;

    private static final int SAMPLE = 64;
    private static final int BATCH = 4;
    private static final int MAX_SEARCHED = 1024;
    private static final int SLOTS_PER_LIST_ENTRY = 16;

    private record Target(int index, int weight, int open, int pending, int limit) {
        boolean isFull() {
            return limit > 0 && open >= limit;
        }

        boolean hasCapacity() {
            return limit == 0 || open + pending < limit;
        }
    }

    @Test
    void the_search_finds_the_least_loaded_target_in_small_and_large_groups() {
        try (BpfObject object = BpfObject.open("search", Clang.compileBpf(SOURCE))) {
            object.declaredMaps()
                    .forEach(map ->
                            map.autocreate(Set.of("input", "members", "loads").contains(map.name())));
            object.load();
            try (BpfProgram search = object.program("run_search").loaded();
                    BpfMap inputMap = object.map("input").loaded();
                    BpfMap membersMap = object.map("members").loaded();
                    BpfMap loadsMap = object.map("loads").loaded();
                    MappedArray input = inputMap.map();
                    MappedArray members = membersMap.map();
                    MappedArray loads = loadsMap.map()) {
                Seed.runCases(6000, random -> {
                    boolean hasWeights = random.nextBoolean();
                    int slot = random.nextInt(65_537);
                    List<Target> targets = random.nextInt(4) == 0
                            ? targetsAtSearchLimit(random, slot)
                            : randomTargets(random, hasWeights);
                    int position = random.nextInt(8);
                    int length = writeList(members, position, targets, random.nextInt(4), hasWeights);
                    int preferred = targets.get(random.nextInt(targets.size())).index();
                    writeLoads(loads, targets);
                    input.writeInt(0, 0, position * SLOTS_PER_LIST_ENTRY);
                    input.writeInt(0, 4, length * SLOTS_PER_LIST_ENTRY);
                    input.writeInt(0, 8, slot);
                    input.writeInt(0, 12, preferred);
                    input.writeInt(0, 16, targets.stream().anyMatch(target -> target.limit() > 0) ? 1 : 0);

                    assertThat(search.run())
                            .as("%d targets, slot %d", targets.size(), slot)
                            .isEqualTo(expected(targets, slot, preferred));
                });
            }
        }
    }

    private static List<Target> randomTargets(Random random, boolean hasWeights) {
        int size = List.of(2, SAMPLE - 6, 200, MAX_SEARCHED - 6).get(random.nextInt(4)) + random.nextInt(12);
        boolean hasLimits = random.nextInt(3) > 0;
        boolean isWeighted = hasWeights && random.nextInt(4) > 0;
        // In half of the groups, nearly all targets are busy, so the search must go beyond its first 64 targets.
        boolean isCrowded = random.nextBoolean();
        List<Target> targets = new ArrayList<>();
        for (int index = 1; index <= size; index++) {
            int open = 1 + random.nextInt(20);
            int pending = random.nextInt(3);
            boolean isBusy = isCrowded && random.nextInt(size) > 0;
            int limit = isBusy ? open + random.nextInt(pending + 1) : random.nextInt(2) * random.nextInt(40);
            int weight = isWeighted ? List.of(1, 2, 3, 65_535).get(random.nextInt(4)) : 1;
            targets.add(new Target(index, weight, open, pending, hasLimits ? limit : 0));
        }
        return targets;
    }

    /** Returns a large group with one available target, which is just within the search's reach or just beyond it. */
    private static List<Target> targetsAtSearchLimit(Random random, int slot) {
        int size = MAX_SEARCHED + 1 + random.nextInt(500);
        int available = (slot + MAX_SEARCHED - random.nextInt(2)) % size;
        return IntStream.range(0, size)
                .mapToObj(i -> new Target(i + 1, 1, 1, 0, i == available ? 2 : 1))
                .toList();
    }

    /** Writes a group's list of targets in the format of select/members.h, and returns the list's length. */
    private static int writeList(
            MappedArray members, int position, List<Target> targets, int draining, boolean hasWeights) {
        List<Integer> list = new ArrayList<>(List.of(targets.size(), draining));
        targets.forEach(target -> list.add(target.index()));
        // The draining target is idle, so it would win if the search compared it by mistake.
        list.addAll(Collections.nCopies(draining, 2 * MAX_SEARCHED));
        if (hasWeights) {
            boolean areEqual = targets.stream().allMatch(target -> target.weight() == 1);
            targets.forEach(target -> list.add(areEqual ? 0 : target.weight()));
        }
        for (int i = 0; i < list.size(); i++) {
            members.writeShorts(position + i, list.get(i).shortValue());
        }
        return list.size();
    }

    private static void writeLoads(MappedArray loads, List<Target> targets) {
        for (Target target : targets) {
            loads.writeInt(target.index(), PoolAbi.Load.ACTIVE.offset(), target.open());
            loads.writeInt(target.index(), PoolAbi.Load.PENDING.offset(), target.pending());
            loads.writeInt(target.index(), PoolAbi.Load.LIMIT.offset(), target.limit());
        }
    }

    private static int expected(List<Target> targets, int slot, int preferred) {
        List<Target> order = new ArrayList<>(targets);
        Collections.rotate(order, targets.size() > SAMPLE ? -slot : 0);
        long busy = order.stream().takeWhile(target -> !target.hasCapacity()).count();
        return order.stream()
                .limit(Math.clamp((busy / BATCH + 1) * BATCH, SAMPLE, MAX_SEARCHED))
                .filter(target -> !target.isFull())
                .min(Comparator.comparing((Target target) -> !target.hasCapacity())
                        .thenComparingDouble(target -> (double) (target.open() + target.pending()) / target.weight())
                        .thenComparing(target -> target.index() != preferred))
                .map(Target::index)
                .orElse(-1);
    }
}
