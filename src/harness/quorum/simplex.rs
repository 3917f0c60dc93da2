//! Linear programs, solved by the revised simplex method (Chvátal, "Linear Programming", 1983, chapter 7).

/// Smaller numbers are rounding errors.
const EPSILON: f64 = 1e-9;
/// The cost of violating an equation, much higher than all others.
const PENALTY: f64 = 1e6;
/// More steps than any solvable program of this size takes.
const STEPS_MAX: usize = 200_000;

/// A linear program: non-negative variables with costs of about 1, and constraints on them.
#[derive(Debug, Clone, Default)]
pub(super) struct Program {
    variables: Vec<Variable>,
    /// The limit of each constraint.
    limits: Vec<f64>,
    /// For each constraint, the cost of falling short of its limit by 1.
    slack_costs: Vec<f64>,
}

#[derive(Debug, Clone, Default)]
struct Variable {
    cost: f64,
    /// The constraints that contain it, with its factor.
    terms: Vec<(usize, f64)>,
}

/// Why a program has no solution.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Unsolved {
    /// No values satisfy all constraints.
    Infeasible,
    /// Rounding errors are too large.
    Inaccurate,
}

impl Program {
    /// Adds a variable, and returns its index.
    pub(super) fn variable(&mut self, cost: f64) -> usize {
        self.variables.push(Variable { cost, terms: Vec::new() });
        self.variables.len() - 1
    }

    /// Requires that the sum of these variables, each with its factor, is at most `limit`, which is not negative.
    pub(super) fn at_most(&mut self, limit: f64, terms: impl IntoIterator<Item = (usize, f64)>) {
        self.constrain(limit, 0.0, terms);
    }

    /// Requires that the sum of these variables, each with its factor, is `limit`, which is not negative.
    pub(super) fn exactly(&mut self, limit: f64, terms: impl IntoIterator<Item = (usize, f64)>) {
        self.constrain(limit, PENALTY, terms);
    }

    fn constrain(
        &mut self,
        limit: f64,
        slack_cost: f64,
        terms: impl IntoIterator<Item = (usize, f64)>,
    ) {
        for (variable, factor) in terms {
            self.variables[variable].terms.push((self.limits.len(), factor));
        }
        self.limits.push(limit);
        self.slack_costs.push(slack_cost);
    }

    /// The values of all variables that minimise the total cost.
    pub(super) fn solve(mut self) -> Result<Vec<f64>, Unsolved> {
        let count = self.variables.len();
        for (row, cost) in self.slack_costs.iter().enumerate() {
            self.variables.push(Variable { cost: *cost, terms: vec![(row, 1.0)] });
        }
        let mut basis = Basis::of_slacks(count, &self.limits);
        for _ in 0..STEPS_MAX {
            let prices = basis.prices(&self.variables);
            let Some(entering) = self.entering(&prices) else {
                return self.checked(count, &basis, &prices);
            };
            // No cost is negative, so the total is bounded, and some variable leaves.
            if !basis.exchange(entering, &self.variables[entering]) {
                break;
            }
        }
        Err(Unsolved::Inaccurate)
    }

    /// The variable that reduces the total most for each unit.
    fn entering(&self, prices: &[f64]) -> Option<usize> {
        let reduced = self.variables.iter().map(|variable| variable.reduced_cost(prices));
        let useful = reduced.enumerate().filter(|(_, cost)| *cost < -EPSILON);
        useful.min_by(|(_, a), (_, b)| a.total_cmp(b)).map(|(variable, _)| variable)
    }

    /// The solution, unless its cost differs from the lower bound that the prices prove (strong duality).
    fn checked(&self, count: usize, basis: &Basis, prices: &[f64]) -> Result<Vec<f64>, Unsolved> {
        let mut values = vec![0.0; self.variables.len()];
        for (variable, row) in basis.variables.iter().zip(&basis.inverse) {
            values[*variable] = row.iter().zip(&self.limits).map(|(a, b)| a * b).sum();
        }
        let slacks = values[count..].iter().zip(&self.slack_costs);
        if slacks.into_iter().any(|(slack, cost)| *cost > 0.0 && *slack > 1e-7) {
            return Err(Unsolved::Infeasible);
        }
        let costs =
            self.variables.iter().zip(&values).map(|(variable, value)| variable.cost * value);
        let bound: f64 = prices.iter().zip(&self.limits).map(|(price, limit)| price * limit).sum();
        let (cost, is_valid) = (costs.sum::<f64>(), values.iter().all(|value| *value > -1e-7));
        values.truncate(count);
        let is_proved = is_valid && (cost - bound).abs() < 1e-6 * cost.max(1.0);
        if is_proved { Ok(values) } else { Err(Unsolved::Inaccurate) }
    }
}

impl Variable {
    /// The change of the total cost for each unit of this variable.
    fn reduced_cost(&self, prices: &[f64]) -> f64 {
        self.cost - self.terms.iter().map(|(row, factor)| prices[*row] * factor).sum::<f64>()
    }
}

/// The variables that are not zero, one for each constraint.
struct Basis {
    variables: Vec<usize>,
    values: Vec<f64>,
    /// The inverse of the matrix of their factors, by rows.
    inverse: Vec<Vec<f64>>,
}

impl Basis {
    /// Slightly different limits make all values different, so that no step is in vain and the method cannot cycle.
    fn of_slacks(count: usize, limits: &[f64]) -> Self {
        let rows = limits.len();
        let unit = |row| (0..rows).map(|column| f64::from(u8::from(row == column))).collect();
        let inverse = (0..rows).map(unit).collect();
        let variables = (count..count + rows).collect();
        let different =
            |(row, limit): (usize, &f64)| limit + 1e-6 * (1.0 + (row as f64 * 0.618).fract());
        Self { variables, values: limits.iter().enumerate().map(different).collect(), inverse }
    }

    /// What one more unit of each limit would cost.
    fn prices(&self, variables: &[Variable]) -> Vec<f64> {
        let mut prices = vec![0.0; self.variables.len()];
        for (variable, row) in self.variables.iter().zip(&self.inverse) {
            let cost = variables[*variable].cost;
            if cost != 0.0 {
                prices.iter_mut().zip(row).for_each(|(price, factor)| *price += cost * factor);
            }
        }
        prices
    }

    /// Replaces the variable that first becomes zero when `entering` grows. False if there is none.
    fn exchange(&mut self, entering: usize, variable: &Variable) -> bool {
        let change = |row: &Vec<f64>| -> f64 {
            variable.terms.iter().map(|(column, factor)| row[*column] * factor).sum()
        };
        let changes: Vec<f64> = self.inverse.iter().map(change).collect();
        let shrinking = (0..changes.len()).filter(|row| changes[*row] > EPSILON);
        let until = |row: usize| self.values[row].max(0.0) / changes[row];
        let leaving = shrinking.min_by(|a, b| until(*a).total_cmp(&until(*b)));
        let Some(leaving) = leaving else { return false };
        let value = until(leaving);
        self.inverse[leaving].iter_mut().for_each(|factor| *factor /= changes[leaving]);
        // Most are zero.
        let pivot = self.inverse[leaving].iter().copied().enumerate();
        let pivot: Vec<(usize, f64)> = pivot.filter(|(_, factor)| *factor != 0.0).collect();
        for (row, change) in changes.iter().enumerate() {
            if row != leaving && *change != 0.0 {
                for (column, factor) in &pivot {
                    self.inverse[row][*column] -= change * factor;
                }
                self.values[row] -= change * value;
            }
        }
        (self.values[leaving], self.variables[leaving]) = (value, entering);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cheapest_mixture_is_found() {
        let mut program = Program::default();
        let [cheap, dear] = [1.0, 3.0].map(|cost| program.variable(cost));
        program.exactly(1.0, [(cheap, 1.0), (dear, 1.0)]);
        program.at_most(0.25, [(cheap, 1.0)]);
        assert_eq!(program.solve(), Ok(vec![0.25, 0.75]));
    }

    #[test]
    fn contradictions_are_infeasible() {
        let mut program = Program::default();
        let variable = program.variable(1.0);
        program.exactly(1.0, [(variable, 1.0)]);
        program.at_most(0.5, [(variable, 1.0)]);
        assert_eq!(program.solve(), Err(Unsolved::Infeasible));
    }

    /// The example on which the method cycles with the largest effect alone (Beale, 1955).
    #[test]
    fn it_does_not_cycle() {
        let mut program = Program::default();
        let costs = [-0.75, 150.0, -0.02, 6.0].map(|cost| program.variable(cost));
        program.at_most(0.0, costs.into_iter().zip([0.25, -60.0, -0.04, 9.0]));
        program.at_most(0.0, costs.into_iter().zip([0.5, -90.0, -0.02, 3.0]));
        program.at_most(1.0, [(costs[2], 1.0)]);
        let values = program.solve().expect("it has a solution");
        assert!((values[0] - 0.04).abs() < 1e-9 && (values[2] - 1.0).abs() < 1e-9, "{values:?}");
    }
}
