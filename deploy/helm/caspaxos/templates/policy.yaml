{{- include "caspaxos.check" . -}}
{{- if .Values.admissionPolicy -}}
{{- $name := include "caspaxos.name" . -}}
{{- $policy := print "caspaxos." .Release.Namespace "." $name -}}
# A rollback and 'kubectl apply' run none of the chart's checks, so the API server repeats those that protect data.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ quote .Release.Namespace }}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        resources: [statefulsets]
        resourceNames: [{{ $name }}]
        operations: [UPDATE]
  validations:
    {{- if not (include "caspaxos.hasDatabases" .) }}
    # The number must be there beforehand. The one that an old revision brings along is about an earlier drain.
    - expression: >-
        object.spec.replicas >= oldObject.spec.replicas
        || oldObject.metadata.?annotations[?'caspaxos/drained-to'].orValue('') == string(object.spec.replicas)
      messageExpression: >-
        'This would remove the pods from number ' + string(object.spec.replicas) + ' on, and any of them may be a
        member. Keep nodes.replicas=' + string(oldObject.spec.replicas) + ', and do not roll back across a growth. To
        shrink, run "caspaxos cluster drain", apply nodes.drainedTo=' + string(object.spec.replicas) + ', and only
        then lower nodes.replicas.'
    - expression: >-
        object.spec.replicas <= oldObject.spec.replicas
        || !object.metadata.?annotations[?'caspaxos/drained-to'].hasValue()
      message: nodes.drainedTo is set, but the new pods are not drained. Set it to 0.
    {{- end }}
    - expression: >-
        ['Silo__ClusterId', 'Silo__ServiceId', 'Silo__Tls__SiloName'].all(name,
        object.spec.template.spec.containers[0].env.filter(one, one.name == name).map(one, one.value)
        == oldObject.spec.template.spec.containers[0].env.filter(one, one.name == name).map(one, one.value))
      message: clusterId, serviceId, tls.enabled and tls.siloName cannot change. Restore their former values.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
spec:
  policyName: {{ $policy }}
  validationActions: [Deny]
{{- end }}
