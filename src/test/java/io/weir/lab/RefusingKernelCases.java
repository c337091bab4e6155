package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.ObjectFiles;
import io.weir.testing.BpfElf;
import io.weir.testing.BuiltProgram;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Simulates an upgrade to a version whose BPF programs the kernel rejects, by inserting an invalid instruction into
 * them. The node that is already running acts as the old version, and the test stops it.
 */
abstract class RefusingKernelCases {

    private static final String KERNEL = System.getProperty("os.version");
    private static final String API = "curl -sS --noproxy '*' http://127.0.0.1:8081/api/v1/";
    private static final byte[] HELLO = Visit.hello("a.test", 0);

    private final Site site;
    private final Weir weir;
    private final Program earlier;

    RefusingKernelCases(Site site, Weir weir, Program earlier) {
        this.site = site;
        this.weir = weir;
        this.earlier = earlier;
    }

    @Test
    void a_bpf_program_rejected_by_the_kernel_disables_only_the_proxies_that_need_it() throws IOException {
        Host lb = site.balancer();
        Tenant.start(site.serverHost(1), "default", 7000);
        Tenant.start(site.serverHost(1), "named", 7001);
        weir.reconfigure(configuration(weir));
        String file = lb.lab().write("upgraded.edn", configuration(weir)).toString();
        try (Visit open = Visit.open(site.client(), Site.VIP_V4, 443)) {
            assertThat(open.greet(HELLO)).isEqualTo("named");
            earlier.stop();

            invalidate(lb.lab(), "weir_hello", "weir_hello");
            Program node = startWithInvalidPrograms(lb, "run", "-c", file);
            node.await(line -> line.contains(" ready: "));
            assertThat(node.await(line -> line.contains("outage program_refused")))
                    .contains("https", refusal("weir_hello"));
            open.exchange();
            assertThat(lb.run(API + "status")).contains("program_refused", refusal("weir_hello"));
            assertThat(lb.run(API + "proxies/web/sni-routes --json '{\"sni-hostname\": \"b.test\","
                            + " \"target\": {\"ip\": \"10.80.1.2\", \"port\": 7001}}'"))
                    .contains("no SNI routes can be added to web", refusal("weir_hello"));
            assertThat(Visit.reached(site.client(), Site.VIP_V4, 80, HELLO)).isEqualTo("default");
            assertThat(site.client().run("nc -z -w 1 " + Site.VIP_V4 + " 443 || echo unanswered"))
                    .contains("unanswered");
            node.stop();

            invalidate(lb.lab(), "weir_tc", "weir_egress");
            Program check = startWithInvalidPrograms(lb, "check", file);
            Program doctor = startWithInvalidPrograms(lb, "doctor", file);
            Program.End run = startWithInvalidPrograms(lb, "run", "-c", file).end();
            assertThat(run.status()).isNotZero();
            assertThat(String.join("\n", run.errors())).contains(refusal("weir_egress"), "R9 !read_ok");
            assertThat(doctor.end().status()).isEqualTo(1);
            assertThat(List.of(check.finish(), doctor.end().output()))
                    .allSatisfy(lines -> assertThat(String.join("\n", lines))
                            .contains(
                                    "weir cannot start: " + refusal("weir_egress"),
                                    "cannot be served (https): " + refusal("weir_hello")));
            open.exchange();
        }
    }

    private static String refusal(String program) {
        return "this kernel, " + KERNEL + ", refuses the program " + program + " (EACCES): install a newer weir";
    }

    /**
     * Writes a copy of a BPF object file, and makes the given program invalid in the copy. To invalidate programs in
     * several object files, call this method once for each file.
     */
    private static void invalidate(Lab lab, String object, String program) throws IOException {
        Path objects = Files.createDirectories(lab.file("refused").resolve("bpf"));
        Files.write(objects.resolve(object + ".bpf.o"), new BpfElf(ObjectFiles.read(object)).withRefused(program));
    }

    /**
     * Starts Weir with the invalid BPF objects that {@link #invalidate} wrote. They go on the boot class path, where
     * Java finds them before the real ones.
     */
    private static Program startWithInvalidPrograms(Host host, String... arguments) {
        List<String> words = new ArrayList<>(BuiltProgram.words(arguments));
        // Remove the option for Weir's class data sharing archive, because Java rejects that archive when the boot
        // class path changes. Java then uses the JDK's default archive, which still speeds up the start.
        words.removeIf(word -> word.startsWith("-XX:SharedArchiveFile="));
        words.add(1, "-Xbootclasspath/a:" + host.lab().file("refused"));
        return host.start(words.toArray(String[]::new));
    }

    private static String configuration(Weir weir) {
        return """
                {:proxies [{:name "web" :listen {:interfaces ["front"] :address "%1$s" :port 80}
                            :default-target {:ip "10.80.1.2" :port 7000}}
                           {:name "https" :listen {:interfaces ["front"] :address "%1$s" :port 443}
                            :default-target {:ip "10.80.1.2" :port 7000}
                            :sni-routes [{:sni-hostname "a.test" :target {:ip "10.80.1.2" :port 7001}}]}]
                 :settings {:pin-path "%2$s" :admin-api {:enabled true}}}
                """.formatted(Site.VIP_V4, weir.pins());
    }
}
