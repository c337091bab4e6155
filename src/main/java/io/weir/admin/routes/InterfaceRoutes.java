package io.weir.admin.routes;

import io.weir.admin.ManagedNode;
import io.weir.admin.views.Views;
import io.weir.admin.views.Views.InterfaceView;
import java.util.List;

record InterfaceRoutes(ManagedNode node) {

    record InterfacesView(List<String> interfaces) {}

    List<Route> routes() {
        return List.of(
                Route.get("interfaces", "List the configured interfaces and their attachment state")
                        .returnsList(InterfaceView.class, _ -> all()),
                Route.post("interfaces", "Attach the data path to interfaces")
                        .takes(Shape.of(InterfacesView.class))
                        .answers(Shape.listOf(InterfaceView.class))
                        .by(this::attach),
                Route.delete("interfaces/{name}", "Detach the data path from an interface")
                        .pathParameter("name", "the interface's name")
                        .by(this::detach));
    }

    private List<InterfaceView> all() {
        return node.operations().interfaces().list().stream().map(Views::of).toList();
    }

    private RouteResponse attach(Request request) {
        Fields fields = request.fields();
        List<String> names = fields.texts("interfaces", "write a list of interface names, at least one");
        fields.close();
        node.operations().interfaces().attach(names);
        return RouteResponse.ok(all()).about(String.join(", ", names));
    }

    private RouteResponse detach(Request request) {
        String name = request.path("name");
        node.operations().interfaces().detach(List.of(name));
        return RouteResponse.done("the data path is detached from " + name + " until it is attached again");
    }
}
