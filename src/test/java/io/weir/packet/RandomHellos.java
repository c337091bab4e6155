// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;

/** Generates random TLS ClientHellos, and splits them into random TCP segments. */
final class RandomHellos {

    private static final List<String> NAMES = List.of(Tenants.NAME, "WWW.example.com.", "example.org");

    private RandomHellos() {}

    record Part(int from, int to) {}

    static byte[] ofBrowser(Random random, int keyShare) {
        return ClientHello.records(
                ClientHello.ofBrowser(NAMES.get(random.nextInt(NAMES.size())), keyShare, random),
                random.nextBoolean() ? ClientHello.RECORD_MOST : random.nextInt(5, 300));
    }

    static byte[] mutated(Random random) {
        byte[] bytes = ofBrowser(random, 4);
        for (int changes = random.nextInt(1, 4); changes > 0; changes--) {
            int at = random.nextInt(bytes.length);
            switch (random.nextInt(12)) {
                case 0 -> random.nextBytes(bytes);
                case 1 -> bytes = Arrays.copyOf(bytes, at + 1);
                case 2 -> System.arraycopy(bytes, at + 1, bytes, at, bytes.length - at - 1);
                case 3, 4 -> bytes[at] = 0;
                case 5, 6 -> bytes[at]++;
                case 7, 8 -> bytes[at]--;
                default -> bytes[at] = (byte) random.nextInt();
            }
        }
        return bytes;
    }

    /** Splits the bytes into three parts, adds up to three duplicate or overlapping parts, and shuffles all parts. */
    static List<Part> shuffled(Random random, byte[] bytes) {
        Part middle = anyPart(random, bytes);
        List<Part> parts =
                new ArrayList<>(List.of(new Part(0, middle.from()), middle, new Part(middle.to(), bytes.length)));
        for (int more = random.nextInt(4); more > 0; more--) {
            parts.add(random.nextBoolean() ? parts.get(random.nextInt(3)) : anyPart(random, bytes));
        }
        Collections.shuffle(parts, random);
        return parts;
    }

    private static Part anyPart(Random random, byte[] bytes) {
        int[] ends = random.ints(2, 0, bytes.length).sorted().toArray();
        return new Part(ends[0], ends[1]);
    }
}
