"""The long tier of the feature matrix. EDDY_OLD_BIN is the folder with the eddyd and eddyctl of the previous release."""

import unittest

import operations
import rollback
import transactions
from data_set import DataSet
from deployment import OLD_PROGRAMS, Deployment, harness
from operations import OPERATIONS
from values import TWO_CHUNK_LEVELS, Hash, SortedSet


class MatrixCase(unittest.TestCase):
    def deploy(self, programs=harness.BIN):
        deployment = self.enterContext(Deployment(programs))
        data = DataSet(has_rows=programs != OLD_PROGRAMS)
        data.write(deployment)
        return deployment, data


class EachOperationTest(MatrixCase):
    def test_on_a_new_cluster_with_unfinished_transactions(self):
        for operation in OPERATIONS:
            with self.subTest(operation.__name__):
                try:
                    deployment, data = self.deploy()
                    transactions.interrupt(deployment, data)
                    operation(deployment, data)
                finally:
                    self.doCleanups()


class TlsAndCoresTest(MatrixCase):
    def test_all_other_operations_with_tls_and_two_cores(self):
        deployment, data = self.deploy()
        first = [operations.tls, operations.two_cores]
        operations.run_chain(deployment, data, first + [transactions.interrupt] + [each for each in OPERATIONS if each not in first])


class VeryLargeCollectionsTest(MatrixCase):
    def test_operations_that_move_two_levels_of_chunks(self):
        deployment, data = self.deploy()
        data.add(deployment, [model("redis", b"very large " + model.type.encode(), TWO_CHUNK_LEVELS) for model in (Hash, SortedSet)])
        data.add(deployment, [Hash("redis:5", b"very large linearizable hash", TWO_CHUNK_LEVELS)])
        operations.run_chain(deployment, data, [operations.backup_and_restore, operations.undelete, operations.export_and_import,
                                                operations.replace_dead_nodes, operations.change_n])


@unittest.skipUnless(OLD_PROGRAMS, "EDDY_OLD_BIN does not name the programs of the previous release")
class UpgradeTest(MatrixCase):
    def test_a_rolling_upgrade_and_changes_of_membership_after_it(self):
        operations.run_chain(*self.deploy(OLD_PROGRAMS), [transactions.interrupt, operations.rolling_upgrade, operations.leave])

    def test_a_backup_of_the_previous_release_restores(self):
        operations.run_chain(*self.deploy(OLD_PROGRAMS), [transactions.interrupt, operations.backup_and_restore])


@unittest.skipUnless(OLD_PROGRAMS, "EDDY_OLD_BIN does not name the programs of the previous release")
class RollbackTest(MatrixCase):
    def test_up_back_and_up_again_under_load(self):
        operations.run_chain(*self.deploy(OLD_PROGRAMS), [
            rollback.hold_and_lose_the_upgraded_node, rollback.upgrade_under_load, rollback.restore_with_the_previous_release,
            transactions.interrupt, rollback.roll_back_under_load, rollback.upgrade_under_load, rollback.finish_under_load,
            rollback.refuse_the_previous_release])


if __name__ == "__main__":
    unittest.main(verbosity=2)
