/* The fields of Region. The failover list and the weights order the endpoints of other
 * regions. Together with `clients`, they also decide which region's nodes DNS steering
 * returns to a client. */
#include "model/kinds/kind_region.h"

#include "model/kinds/kind_type.h"
#include "model/schema/schema_macros.h"

static const char *const failbacks[] = {"auto", "manual", NULL};

static const struct field nodes_fields[] = {
    NUMBER(1, struct region_nodes, min, "min", .initial = "1", .min = 0, .max = 10000,
           .help = "Lower limit of the desired number of nodes."),
    NUMBER(2, struct region_nodes, max, "max", .min = 1, .max = 10000,
           .help = "Upper limit of the desired number of nodes."),
    SHARE(3, struct region_nodes, target, "target", .initial = "60%", .min = 100,
          .max = 10000, .help = "Target utilization of each node."),
    DURATION(
        4, struct region_nodes, cool_down_ms, "coolDown", .initial = "5m",
        .help =
            "How long fewer nodes must have been enough before the desired number falls."),
    END,
};
SCHEMA(nodes_schema, struct region_nodes, "nodes", .fields = nodes_fields);

static const struct field fields[] = {
    REF_LIST(1, struct region_spec, failover, "failover", KIND_REGION,
             .help = "Regions that take the traffic when this one fails, in order "
                     "(default: the others, by weight)."),
    NUMBER(2, struct region_spec, weight, "weight", .initial = "100", .min = 0, .max = 1000,
           .help = "Relative share of incoming traffic. With 0, the region is used only as "
                   "a last resort."),
    RATE(3, struct region_spec, capacity, "capacity",
         .help = "Request rate that the region can serve (default: the sum of its nodes' "
                 "capacities)."),
    SHARE(4, struct region_spec, spill, "spill", .initial = "140%", .min = 0, .max = 100000,
          .help = "Overprovisioning factor: traffic spills to other regions when the "
                  "healthy share of endpoints times this is below 100%. With 0%, it spills "
                  "only when no endpoint is up."),
    CHOICE(5, struct region_spec, failback, "failback", .values = failbacks,
           .help = "Overrides Cluster.failover.failback."),
    SHARE(6, struct region_spec, quota_share, "quotaShare", .min = 0, .max = 10000,
          .help = "Fixed share of every cluster-wide rate limit. Regions without one share "
                  "the rest."),
    LIST(CIDR, 7, struct region_spec, clients, "clients",
         .help =
             "Client networks for which DNS steering treats this region as the nearest."),
    STRUCT(REGION_NODES, struct region_spec, nodes, "nodes", nodes_schema,
           .help = "Autoscaling: how the region's desired_nodes is computed."),
    END,
};

PUBLIC_SCHEMA(region_schema, struct region_spec, "Region", .fields = fields,
              .help = "A location with nodes and endpoints. Once a Region exists, joining "
                      "nodes and endpoints can name only defined Regions.");

static void summarize(const struct value *spec, struct buffer *out)
{
    kind_summarize_list(value_get(spec, "failover"), " > ", out);
}

KIND_TYPE(region, 1, KIND_WITHOUT_SECRETS, .summarize = summarize);
