"""The data set survives the main operations, which follow each other on one cluster."""

import unittest

import operations
import transactions
from data_set import DataSet
from deployment import Deployment

CHAIN = (transactions.interrupt, operations.change_n, operations.export_and_import, operations.join, operations.leave, operations.tls,
         operations.two_cores)


class MatrixTest(unittest.TestCase):
    def test_the_data_set_survives_a_chain_of_operations(self):
        with Deployment() as deployment:
            data = DataSet()
            data.write(deployment)
            for operation in CHAIN:
                print(operation.__name__, flush=True)
                operation(deployment, data)


if __name__ == "__main__":
    unittest.main(verbosity=2)
