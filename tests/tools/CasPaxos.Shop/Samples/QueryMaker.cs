using System.Collections;
using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.EntityFrameworkCore.Query;

namespace CasPaxos.Shop;

/// <summary>A query that runs on objects and on a view. Its answers must be equal item by item.</summary>
internal sealed record SampleQuery(string Text, Func<IQueryable<Sample>, IEnumerable> Run);

/// <summary>Makes queries at random. They take their constants and parameters from the samples.</summary>
internal sealed class QueryMaker(Random random, Sample[] samples)
{
    private static readonly ParameterExpression Row = Expression.Parameter(typeof(Sample), "row");

    private static readonly ExpressionType[] Comparisons =
    [
        ExpressionType.Equal, ExpressionType.NotEqual, ExpressionType.LessThan, ExpressionType.LessThanOrEqual,
        ExpressionType.GreaterThan, ExpressionType.GreaterThanOrEqual,
    ];

    public SampleQuery Make()
    {
        var term = MakeTerm();
        return (SampleQuery)typeof(QueryMaker).GetMethod(nameof(Use), BindingFlags.Instance | BindingFlags.NonPublic)!
            .MakeGenericMethod(term.Type).Invoke(this, [term])!;
    }

    private static Expression Apply(LambdaExpression function, Expression argument) =>
        ReplacingExpressionVisitor.Replace(function.Parameters[0], argument, function.Body);

    private static SampleQuery Where(Expression condition) => new($"Where({condition})", rows =>
        rows.Where(Expression.Lambda<Func<Sample, bool>>(condition, Row)).OrderBy(row => row.Id).Select(row => row.Id));

    private static MemberExpression AsParameter<T>(T value) =>
        Expression.Field(Expression.Constant(new StrongBox<T>(value)), nameof(StrongBox<T>.Value));

    private T Pick<T>(IReadOnlyList<T> values) => values[random.Next(values.Count)];

    private Expression MakeTerm()
    {
        var term = Apply(Pick(SampleTerms.Members), Row);
        for (var depth = random.Next(3); depth > 0 && SampleTerms.Functions[term.Type].Any(); depth--)
        {
            // A nullable text has no members.
            term = $"{term}" == "row.Note" ? term : Apply(Pick([.. SampleTerms.Functions[term.Type]]), term);
        }

        return term;
    }

    private SampleQuery Use<T>(Expression body)
    {
        var term = Expression.Lambda<Func<Sample, T>>(body, Row);
        var valueOf = term.Compile(preferInterpretation: true);
        T[] values = [valueOf(Pick(samples)), valueOf(Pick(samples))];

        // Texts sort by their code points, and C# cannot compare the others with "<".
        var isOrdered = typeof(T) != typeof(string);
        var hasLess = isOrdered && !typeof(T).IsEnum && values[0] is not (bool or Guid or char);
        var comparison = Comparisons[random.Next(hasLess ? Comparisons.Length : 2)];
        var other = Enumerable.Range(0, 50).Select(_ => MakeTerm())
            .FirstOrDefault(one => one.Type == typeof(T)) ?? body;
        var fitsInSql = values[0] is not '\0' && $"{values[0]}".IndexOf('\0') < 0;
        return random.Next(12) switch
        {
            0 when fitsInSql =>
                Where(Expression.MakeBinary(comparison, body, Expression.Constant(values[0], typeof(T)))),
            0 or 1 => Where(Expression.MakeBinary(comparison, body, AsParameter(values[0]))),
            2 => Where(Expression.MakeBinary(comparison, body, other)),
            3 => Where(Expression.Call(
                typeof(Enumerable), nameof(Enumerable.Contains), [typeof(T)], AsParameter(values), body)),
            4 when isOrdered => new($"OrderBy({body})", rows =>
                rows.OrderBy(term).ThenBy(row => row.Id).Select(row => row.Id).Skip(1).Take(20)),
            5 when isOrdered => new($"ThenByDescending({body})", rows =>
                rows.OrderBy(row => row.Flag).ThenByDescending(term).ThenBy(row => row.Id).Select(row => row.Id)),
            6 when isOrdered => new($"Min and Max({body})", rows =>
                new[] { rows.Min(term), rows.Max(term) }.Select(SampleText.OfValue)),
            7 => new($"Distinct({body})", rows => new[] { rows.Select(term).Distinct().Count() }),
            8 => new($"GroupBy({body})", rows =>
                rows.GroupBy(term).Select(group => group.Sum(row => row.Price)).AsEnumerable().Order()),
            9 => new($"Intersect({body}, {other})", rows => new[]
            {
                rows.Select(term).Intersect(rows.Select(Expression.Lambda<Func<Sample, T>>(other, Row))).Count(),
            }),
            _ => new($"Select({body})", rows => rows.OrderBy(row => row.Id).Select(term)),
        };
    }
}
