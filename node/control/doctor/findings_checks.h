/* The list of checks; findings.h declares each as `void check(struct findings *)`. This
 * file is included several times, so it has no include guard.
 *
 * CLUSTER_CHECK: runs on the node that is asked. Use it for what every node can see:
 * replicated records and the status messages of peers.
 *
 * NODE_CHECK: for what only this node knows, including what only the leader knows. It runs
 * about once a second, so it must be cheap. Its findings are sent to the peers in the
 * status message, and every node shows them with the names of the reporting nodes. */

CLUSTER_CHECK(doctor_check_quorum)
CLUSTER_CHECK(doctor_check_members)
CLUSTER_CHECK(member_problems_check)
CLUSTER_CHECK(map_space_check)
CLUSTER_CHECK(clocks_check)
CLUSTER_CHECK(doctor_check_regions)
CLUSTER_CHECK(doctor_check_limits)
CLUSTER_CHECK(doctor_check_config_limits)
CLUSTER_CHECK(doctor_check_breakers)
CLUSTER_CHECK(doctor_check_maintenance)
CLUSTER_CHECK(doctor_check_review)
CLUSTER_CHECK(doctor_check_peer_certificates)

NODE_CHECK(doctor_check_published)
NODE_CHECK(doctor_check_node_limits)
NODE_CHECK(doctor_check_services)
NODE_CHECK(doctor_check_late_checks)
NODE_CHECK(doctor_check_metrics)
NODE_CHECK(doctor_check_files)
NODE_CHECK(doctor_check_certificates)
NODE_CHECK(doctor_check_jwks)
NODE_CHECK(doctor_check_unreadable)
