namespace CasPaxos.Orleans.Validation;

/// <summary>Marks an age that deletes data if it is misread. In a configuration, it needs a unit, as in 30d.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class NeedsUnitAttribute : Attribute;
