using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using Microsoft.EntityFrameworkCore.Storage;

namespace CasPaxos.Orleans.Queries.Dialect;

/// <summary>
/// Attaches its collation to each decimal, time and duration in a finished query. SQLite then uses it wherever it
/// compares: in conditions, joins, orders, groups, sets, minima and maxima.
/// </summary>
internal sealed class Collator(Expression outermost) : ExpressionVisitor
{
    private int _attached;

    protected override Expression VisitExtension(Expression node) => node switch
    {
        SelectExpression select => VisitSelect(select),
        SetOperationBase set => set.Update(
            VisitSelect(set.Source1, isOfSet: true), VisitSelect(set.Source2, isOfSet: true)),

        // An index can answer these, and equal values have equal texts.
        SqlBinaryExpression { OperatorType: ExpressionType.Equal or ExpressionType.NotEqual } equality
            when HasOneText(equality.Left) && HasOneText(equality.Right) => node,
        InExpression { Subquery: null } among when HasOneText(among.Item) => node,

        // Entity Framework omits the parentheses in "a IN (…) = b IN (…)" and in "NOT a IN (…)".
        SqlBinaryExpression { OperatorType: ExpressionType.Equal or ExpressionType.NotEqual } equality =>
            equality.Update(Enclose(equality.Left), Enclose(equality.Right)),
        InExpression among when IsCondition(among.Item) => among.Update(
            Enclose(among.Item),
            (SelectExpression?)Visit(among.Subquery),
            among.Values is null ? null : VisitAll(among.Values),
            among.ValuesParameter),

        ColumnExpression or JsonScalarExpression or SqlFunctionExpression or ScalarSubqueryExpression
            or CaseExpression => Collate((SqlExpression)node),
        SqlUnaryExpression { OperatorType: ExpressionType.Convert } cast
            when ViewTypeMappings.CollationOf(cast.TypeMapping) is not null => Collate(cast),
        _ => base.VisitExtension(node),
    };

    private static bool HasOneText(SqlExpression value) =>
        value is ColumnExpression or SqlParameterExpression or SqlConstantExpression
        && ViewTypeMappings.CollationOf(value.TypeMapping) is Collations.Decimal or Collations.Duration;

    private static bool IsCondition(SqlExpression value) => value.Type == typeof(bool) && value is InExpression
        or SqlBinaryExpression or LikeExpression or SqlUnaryExpression { OperatorType: not ExpressionType.Convert };

    private SqlExpression Enclose(SqlExpression operand) => IsCondition(operand)
        ? new SqlUnaryExpression(
            ExpressionType.Convert, (SqlExpression)Visit(operand), typeof(bool), operand.TypeMapping)
        : (SqlExpression)Visit(operand);

    private SqlExpression Collate(SqlExpression node, bool meetsText = false)
    {
        var before = _attached;
        var value = (SqlExpression)base.VisitExtension(node);
        if (ViewTypeMappings.CollationOf(node.TypeMapping) is not { } collation)
        {
            // SQLite would hand the collation of an operand on to the result.
            return _attached > before && node.TypeMapping is StringTypeMapping
                ? new CollateExpression(value, "BINARY")
                : value;
        }

        // A computed decimal(18,2) holds numbers. Only the column itself converts a text for comparison.
        if ((meetsText || node is not ColumnExpression)
            && node.TypeMapping is DecimalTypeMapping { StoreType: not "TEXT" } numeric)
        {
            value = new SqlUnaryExpression(
                ExpressionType.Convert, value, value.Type, numeric.WithStoreTypeAndSize("TEXT", size: null));
        }

        _attached++;
        return new CollateExpression(value, collation);
    }

    /// <summary>Its own visit would also pass the columns that identify a row, which must remain columns.</summary>
    private SelectExpression VisitSelect(SelectExpression select, bool isOfSet = false)
    {
        var isOnlyRead = ReferenceEquals(select, outermost) && !select.IsDistinct;
        return select.Update(
            VisitAll(select.Tables),
            (SqlExpression?)Visit(select.Predicate),
            VisitAll(select.GroupBy),
            (SqlExpression?)Visit(select.Having),
            [.. select.Projection.Select(VisitProjection)],
            VisitAll(select.Orderings),
            (SqlExpression?)Visit(select.Offset),
            (SqlExpression?)Visit(select.Limit));

        // A set operation converts nothing, so a column of numbers would never equal the text of another decimal.
        ProjectionExpression VisitProjection(ProjectionExpression one) =>
            one.Expression is not ColumnExpression column ? (ProjectionExpression)Visit(one)
            : isOnlyRead ? one
            : one.Update(Collate(column, meetsText: isOfSet));
    }

    private List<T> VisitAll<T>(IReadOnlyList<T> nodes)
        where T : Expression => [.. nodes.Select(node => (T)Visit(node))];

    internal sealed class Factory(
        IQueryTranslationPostprocessorFactory sqlite,
        QueryTranslationPostprocessorDependencies dependencies,
        StoredForms forms)
        : IQueryTranslationPostprocessorFactory
    {
        public QueryTranslationPostprocessor Create(QueryCompilationContext queryCompilationContext) =>
            new Postprocessor(sqlite.Create(queryCompilationContext), dependencies, queryCompilationContext, forms);
    }

    private sealed class Postprocessor(
        QueryTranslationPostprocessor sqlite,
        QueryTranslationPostprocessorDependencies dependencies,
        QueryCompilationContext context,
        StoredForms forms) : QueryTranslationPostprocessor(dependencies, context)
    {
        public override Expression Process(Expression query)
        {
            query = sqlite.Process(query);
            if (query is not ShapedQueryExpression { QueryExpression: SelectExpression select } shaped)
            {
                return query;
            }

            // A split query has its further statements in the shaper.
            var aligner = new FormAligner(forms);
            var aligned = HandwrittenSql.TrimResult((SelectExpression)aligner.Visit(select));
            var collator = new Collator(aligned);
            shaped = shaped.UpdateQueryExpression(collator.Visit(aligned));
            return shaped.UpdateShaperExpression(collator.Visit(aligner.Visit(shaped.ShaperExpression)));
        }
    }
}
