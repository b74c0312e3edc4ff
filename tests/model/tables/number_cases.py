"""Prints number_cases.txt: pairs of numbers, with their order, sum and difference by Python's decimal."""
import decimal
import random
from decimal import Decimal


def stored(number: Decimal) -> str:
    number = number.normalize()
    if not number:
        return "0"
    if number.adjusted() > 125:
        return "overflow"
    if number.adjusted() < -130:
        return "underflow"
    return "overflow" if len(number.as_tuple().digits) > 38 else str(number)


def draw(rng: random.Random, exponent: int) -> Decimal:
    digits = "".join(rng.choices(rng.choice(["0123456789", "9", "09", "0001"]), k=rng.choice([0, 1, 2, 5, 20, 36, 37])))
    return Decimal(f"{rng.choice('+-')}{rng.choice('1159')}.{digits}E{min(125, max(-130, exponent))}")


def main() -> None:
    decimal.getcontext().prec = 400
    rng = random.Random(1)
    for _ in range(400):
        exponent = rng.choice([-130, 0, 0, 125, rng.randint(-130, 125)])
        left, right = draw(rng, exponent), draw(rng, exponent + rng.choice([0, 0, 0, 1, -1, rng.randint(-40, 40)]))
        print(left, right, left.compare(right), stored(left + right), stored(left - right))


if __name__ == "__main__":
    main()
