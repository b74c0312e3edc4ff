"""The data set survives the main operations, which follow each other on one cluster."""

import unittest

import operations
import regions
import transactions
from data_set import DataSet
from deployment import Deployment, harness

# `leave` adds a node first.
CHAIN = (transactions.interrupt, operations.backup_and_restore, operations.undelete, operations.export_and_import,
         operations.all_disks_full, operations.change_n, operations.leave, operations.replace_dead_nodes, operations.tls,
         operations.two_cores)


class MatrixTest(unittest.TestCase):
    def test_the_data_set_survives_a_chain_of_operations(self):
        with Deployment() as deployment:
            data = DataSet()
            data.write(deployment)
            operations.run_chain(deployment, data, CHAIN)


class RegionsTest(unittest.TestCase):
    def test_the_data_set_survives_across_two_regions(self):
        chain = [regions.add_region, regions.restore_into_other_regions]
        if harness.LONG:
            chain += [operations.undelete, operations.restore_over_newer_data, operations.all_disks_full, operations.change_n,
                      operations.leave, operations.replace_dead_nodes, operations.tls, operations.two_cores]
        with Deployment() as deployment:
            data = DataSet()
            data.write(deployment)
            operations.run_chain(deployment, data, [transactions.interrupt, *chain, regions.drain_first_region])


if __name__ == "__main__":
    unittest.main(verbosity=2)
